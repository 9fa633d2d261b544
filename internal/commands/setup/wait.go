package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"pgsqlms/internal/commands/setup/host"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// addCleanup appends the step that lets Pacemaker try again, if a resource has failed on this node and does not run.
func (p *Planner) addCleanup(resources ...string) {
	for _, name := range resources {
		i, found := p.State.On(name, p.Node)
		if p.CIB.FailCount(p.Node, name) == 0 && !p.CIB.IsNotInstalled(p.Node, name) || found &&
			i.Role != crm.RoleStopped {
			continue
		}
		p.Add("have Pacemaker forget the failures of "+name+" on "+p.Node,
			shell.Line("crm_resource", "--cleanup", "-r", name, "-N", p.Node),
			func(ctx context.Context) error { return p.Cluster.Cleanup(ctx, name, p.Node) })
	}
}

// newFailure returns a failure of one of the resources on this node that the plan has not seen.
func (p *Planner) newFailure(now crm.State, resources ...string) error {
	if f, failed := now.NewFailure(p.State, p.Node, resources...); failed {
		return fmt.Errorf("%s of %s failed: %s", f.Task, f.Resource(), cmp.Or(f.Reason, f.Text))
	}
	return nil
}

// addFirstScore appends the steps that make this node promotable, if it is the only one with data and was never
// promoted. The agent does that itself, unless a failed start or a reboot has removed the sign that the instance was a
// primary.
func (p *initPlanner) addFirstScore() {
	isFirst := func(cib crm.CIB) bool {
		return cib.Record(p.Resource) == "" && slices.Equal(cib.DatabaseNodes(p.Resource), []string{p.Node})
	}
	if !isFirst(p.CIB) {
		return
	}
	p.Steps = append(p.Steps, plan.Step{Text: "wait until Pacemaker has started PostgreSQL",
		ByHand: "crm_resource --wait", Until: p.notStarted, Timeout: StartWait})
	set := shell.Line("attrd_updater", "--name", crm.ScoreAttribute(p.Resource), "--update",
		strconv.Itoa(election.ScoreFirstStart))
	p.Add("give "+p.Node+" a promotion score, unless it has one", set, func(ctx context.Context) error {
		cib, err := p.Cluster.CIB(ctx)
		if score, _ := cib.Score(p.Node, p.Resource); err != nil || score > 0 || !isFirst(cib) {
			return err
		}
		return p.Cluster.SetScore(ctx, p.Node, p.Resource, election.ScoreFirstStart)
	})
}

// notStarted is the condition that Pacemaker has started the instance on this node.
func (p *Planner) notStarted(ctx context.Context) (missing, fatal error) {
	now, err := p.Cluster.State(ctx)
	if err != nil {
		return err, nil
	}
	if i, found := now.On(p.Resource, p.Node); !found || i.Role == crm.RoleStopped || i.Failed {
		//nolint:staticcheck // a name
		return errors.New("Pacemaker has not started PostgreSQL here"), p.newFailure(now, p.Resource)
	}
	return nil, nil
}

// addWaitForStop appends the step that waits until Pacemaker runs no instance on this node.
func (p *joinPlanner) addWaitForStop() {
	until := func(ctx context.Context) (missing, fatal error) {
		now, err := p.Cluster.State(ctx)
		if err == nil && RunsOn(now, p.Resource, p.Node) {
			err = host.ErrStillRuns
		}
		return err, nil
	}
	p.Steps = append(p.Steps, plan.Step{Text: "wait until Pacemaker runs nothing here", ByHand: "crm_resource --wait",
		Until: until, Timeout: StartWait})
}

// Databases returns the nodes that are meant to run PostgreSQL. A new resource begins with this node.
func (p *Planner) Databases() []string {
	if _, exists := p.CIB.Resource(p.Resource); !exists {
		return []string{p.Node}
	}
	return topology.Read(p.CIB, p.State, p.Resource).Databases()
}

// GoesOnAlone reports whether a primary with these parameters commits without a standby if it has none.
func (p *Planner) GoesOnAlone(params map[string]string) bool {
	mode := ParametersOf(params).Sync
	if mode == metadata.SyncAuto && !p.hasUsersList {
		mode = topology.AutoSyncWith(len(p.Databases()))
	}
	return mode == metadata.SyncPrefer
}

// AddWaitForPrimary appends the step that waits until clients can write. followers are the resources that run with the
// primary.
func (p *Planner) AddWaitForPrimary(params map[string]string, followers []string) {
	goesOnAlone := p.GoesOnAlone(params)
	until := func(ctx context.Context) (missing, fatal error) {
		now, err := p.Cluster.State(ctx)
		if err != nil {
			return err, nil
		}
		if err := p.newFailure(now, append([]string{p.Resource}, followers...)...); err != nil {
			return nil, err
		}
		primaries := now.Promoted(p.Resource)
		if len(primaries) == 0 {
			return errors.New("no node is promoted"), nil
		}
		for _, name := range followers {
			if i, found := now.On(name, primaries[0]); !found || i.Role != crm.RoleStarted {
				return fmt.Errorf("%s is not started", name), nil
			}
		}
		if goesOnAlone && primaries[0] == p.Node {
			return p.commitsMayWait(ctx), nil
		}
		return nil, nil
	}
	p.Steps = append(p.Steps, plan.Step{Text: "wait until Pacemaker has started and promoted PostgreSQL",
		ByHand: "crm_resource --wait", Until: until, Timeout: StartWait})
}

// commitsMayWait returns an error until a new primary's commits go through. Its first monitor makes them wait for the
// other nodes, and a later one lets it go on alone.
func (p *Planner) commitsMayWait(ctx context.Context) error {
	cib, err := p.Cluster.CIB(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(cib.Operations(), func(o crm.Operation) bool {
		return o.Resource == p.Resource && o.Node == p.Node && o.Task == metadata.Monitor && o.Interval > 0 &&
			o.Code == int(ocf.RunningPromoted)
	}) {
		return errors.New("the primary has not been monitored yet")
	}
	return p.WithStatus(ctx, CommitsWait)
}

// CommitsWait returns an error while a primary's commits wait for a standby that is not there.
func CommitsWait(s query.Status) error {
	if s.SynchronousStandbyNames != "" && !slices.ContainsFunc(s.Standbys, func(s query.Standby) bool {
		return s.SyncState != "async"
	}) {
		return errors.New("commits wait for a standby")
	}
	return nil
}

// addWaitForStreaming appends the step that waits until this node's instance streams from the primary.
func (p *joinPlanner) addWaitForStreaming() {
	var seen newdata.Replay
	until := func(ctx context.Context) (missing, fatal error) {
		isOpen := false
		if missing, fatal = p.notStarted(ctx); missing == nil {
			missing = p.WithStatus(ctx, func(s query.Status) error { isOpen = true; return doesNotStream(s) })
		}
		// After a clone, the standby opens when it has replayed what it holds.
		if missing != nil && fatal == nil && (p.o.FromBackup || !isOpen) {
			segment, _ := p.DB.Replaying() // without it, the wait ends in time
			if seen.MovesOn(segment, time.Now()) {
				fatal = plan.Headway("the standby is still in recovery, at " + segment)
			}
		}
		return missing, fatal
	}
	p.Steps = append(p.Steps, plan.Step{Text: "wait until Pacemaker has started the standby, and it streams",
		ByHand: "pgsqlms status", Until: until, Timeout: StartWait})
}

// doesNotStream returns an error for a standby that does not stream.
func doesNotStream(s query.Status) error {
	if s.InRecovery && !s.Streams() {
		return errors.New("the standby does not stream; PostgreSQL's log says why")
	}
	return nil
}

func isNoStreamingStandby(s query.Status) error {
	if !s.InRecovery {
		return errors.New("it is a primary")
	}
	return doesNotStream(s)
}

// WithStatus returns what judge finds in the local instance's status, or why there is none.
func (p *Planner) WithStatus(ctx context.Context, judge func(query.Status) error) error {
	return p.WithConn(ctx, func(conn *query.Conn) error {
		s, err := conn.Status(ctx)
		if err != nil {
			return err
		}
		return judge(s)
	})
}
