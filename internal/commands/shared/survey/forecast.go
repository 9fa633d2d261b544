package survey

import (
	"context"
	"sync"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/maybe"
)

// AskCorosync adds Corosync's vote count to f; Pacemaker reports only whether there is quorum. Corosync refuses any
// user but root, and logs an error for each attempt, so other users get the count from its file.
func (s Surveyor) AskCorosync(ctx context.Context, f *Survey, uid int) {
	var q crm.Quorum
	var err error
	switch {
	case f.StateErr != nil:
		return
	case uid == 0:
		q, err = Bounded(ctx, ToolWait, s.Cluster.Quorum)
	default:
		q, err = crm.QuorumByFile(s.CorosyncFile, f.State)
	}
	if q.Has(crm.FlagTieBreaker) {
		q.TieBreaker = crm.TieBreakerByFile(s.CorosyncFile, f.State)
	}
	f.Corosync = maybe.Of(q, err)
}

// AskForForecast adds to a survey what only a forecast needs: Corosync's votes, the settings, and what the nodes have
// stored.
func (s Surveyor) AskForForecast(ctx context.Context, f *Survey, uid int) {
	var asked sync.WaitGroup
	before := *f
	asked.Go(func() { s.AskCorosync(ctx, f, uid) })
	if f.Configurations == nil { // the plan of a switchover has read them
		asked.Go(func() { f.Configurations = before.AskConfigurations(ctx) })
	}
	texts, err := s.PrivateAttribute(ctx, crm.StoredAttribute(before.Resource.Name))
	asked.Wait()
	f.Stored = maybe.Of(election.ParsePublishedSummaries(texts), err)
}
