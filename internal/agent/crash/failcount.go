package crash

import (
	"context"
	"errors"
	"io/fs"
	"strconv"
	"time"

	"pgsqlms/internal/agent/crash/claim"
)

const (

	// recoveredAfter is how long after a report the recovery is taken for over.
	recoveredAfter = 15 * time.Second
)

func (cr *Handler) countCrash(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, claim.WatcherTimeout)
	defer cancel()
	cr.CorrectCount(ctx) // of a death just before, which could not be told from this one afterwards
	if err := cr.crm.CountFailure(ctx, cr.req.Node(), cr.req.Instance); err != nil {
		cr.log.Infof("Pacemaker does not count that the postmaster was killed: %v", err)
	}
}

// ReportedFile is the path of a file with the fail count of before a report.
func (cr *Handler) ReportedFile() string { return cr.dir.Path(".reported") }

// CorrectDoubleCount is for a monitor: the fail count of a reported death is put right when the recovery is over.
// The change of an attribute breaks a transition off, and Pacemaker may then stop a healthy standby to
// give its place in the clone to another node.
func (cr *Handler) CorrectDoubleCount(ctx context.Context) {
	if info, err := cr.host.Stat(cr.ReportedFile()); err == nil && cr.host.Now().Sub(info.Modified) >= recoveredAfter {
		cr.CorrectCount(ctx)
	}
}

func (cr *Handler) CorrectCount(ctx context.Context) {
	text, err := cr.host.ReadFile(cr.ReportedFile())
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		err = cr.host.Remove(cr.ReportedFile())
	}
	before, unread := strconv.Atoi(string(text))
	if err == nil && unread == nil {
		err = cr.crm.CorrectDoubleCount(ctx, cr.req.Node(), cr.req.Instance, before)
	}
	if err != nil {
		cr.log.Infof("the fail count of %s may be higher by one than the failures: %v", cr.req.Instance, err)
	}
}
