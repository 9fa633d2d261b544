package survey

import (
	"context"
	"fmt"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/runner"
)

// MayLook returns an error for a user who can query Pacemaker, as the group haclient can, but cannot act as the owner
// of the data. To that user a healthy instance would seem not to answer. Any other problem is left for the survey to
// report.
func (s Surveyor) MayLook(ctx context.Context, uid int) error {
	if uid == 0 {
		return nil
	}
	owner, err := s.systemUser(ctx)
	if err != nil || int(owner.UID) == uid {
		return nil // the look finds it again, and says it
	}
	return NeedsRoot(fmt.Errorf("PostgreSQL cannot be asked by the user with uid %d, expected root or %s", uid,
		owner.Name))
}

// NeedsRoot returns the error of a command that lacks rights. Its first words say so, because the cause can be long.
func NeedsRoot(cause error) error { return fmt.Errorf("needs root: %w; to do: run it as root", cause) }

// systemUser returns the owner of this node's data, with as few queries as possible.
func (s Surveyor) systemUser(ctx context.Context) (runner.User, error) {
	f, err := s.Here(ctx, "")
	if err != nil { // the user hacluster can read the configuration without Pacemaker
		f.CIB, f.cibErr = crm.CIBOnDisk(s.CIBFile)
		if f.Resource, err = s.choose(f); err != nil {
			return runner.User{}, err
		}
	}
	i, err := OpenInstance(ctx, f.Resource)
	return i.User, err
}
