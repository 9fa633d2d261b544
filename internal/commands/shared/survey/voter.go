package survey

import (
	"context"
	"errors"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/metadata"
)

// ErrNoInstance means that the survey was taken on a node that only counts for the quorum.
var ErrNoInstance = errors.New("this node has no PostgreSQL")

// HasNotJoined reports whether a node has yet to join, and is not declared to be without PostgreSQL.
func (s *Survey) HasNotJoined(node string) bool { return s.CIB.HasNotJoined(s.Resource, node) }

// lacksInstance reports whether this node has no PostgreSQL of the cluster. Either the topology says so, or Pacemaker
// starts none here and the owner or the directory of the data is missing.
func (s *Survey) lacksInstance(ctx context.Context) bool {
	var unopened OpenError
	switch {
	case s.Node == "" || s.KeptOffBy(s.Node) == "":
		return false
	case s.ReadTopology().Node(s.Node).OnlyVotes:
		return true
	case errors.As(s.Local.Err, &unopened):
		return unopened.Parameter == metadata.SystemUser
	}
	_, err := Bounded(ctx, LookWait, func(ctx context.Context) (int, error) {
		return Look(ctx, s.Instance, (*pg.Instance).Version)
	})
	return errors.Is(err, datadir.ErrDataDirMissing)
}
