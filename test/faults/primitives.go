package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sys/unix"

	"pgsqlms/test/lab"
)

// Random makes a scenario of a plan.
func Random(plan Plan) Fault {
	return Fault{
		ID: "random", Title: "steps drawn by chance", Modes: []Mode{plan.Mode}, Bound: 12 * time.Minute,
		Spoils: plan.Overlapping, // so that a seed means the same wherever it stands, without any cleanup
		Needs:  plan.needs(),
		Prepare: func(ctx context.Context, p *Play) error {
			p.Load, p.Steady, p.Endless = plan.Load, plan.Steady, plan.Overlapping
			p.toldLate = plan.Reboot <= time.Second
			if err := p.prepareTroubles(ctx, plan); err != nil {
				return err
			}
			if plan.BusyCheckpointers {
				return restartWithoutList(ctx, p)
			}
			return nil
		},
		Play: func(ctx context.Context, p *Play) error {
			p.note("%s", plan)
			p.Allow = plan.allowance(p.nodes(), nil)
			if err := p.Lab.SetFencing(ctx, plan.fencing()); err != nil {
				return err
			}
			if plan.Overlapping {
				p.meanwhile(ctx, p.watchStatus)
			}
			if err := p.beginTroubles(ctx, plan); err != nil {
				return err
			}
			if plan.Cascade {
				upstream, standby := p.cascading()
				if err := p.cascade(ctx, standby, upstream); err != nil {
					return err
				}
			}
			if plan.BusyCheckpointers {
				await, err := p.occupyCheckpointers(ctx)
				if err != nil {
					return err
				}
				defer await()
			}
			if err := p.carryOut(ctx, plan); err != nil {
				return err
			}
			return p.returnAbsentStandby(ctx, plan)
		},
		Inspect: func(ctx context.Context, p *Play) error {
			if err := p.lookForLosses(ctx, plan); err != nil {
				return err
			}
			return p.editor.finish(ctx)
		},
	}
}

func (p Plan) fencing() lab.FencingMode { return lab.FencingMode{Delay: p.Fencing, Reboot: p.Reboot} }

// replay is the time that the WAL of a plan's steps may take to replay.
func (p Plan) replay() (all time.Duration) {
	for _, s := range p.Steps {
		if s.Kind == stepWriteWAL {
			all += time.Duration(s.Amount) * perMB
		}
	}
	return all
}

// moment is something that is due.
type moment struct {
	at    time.Duration
	do    func() error
	until time.Duration // it is tried again until then
}

// retryTime is how long a step of an overlapping plan is tried, and its end: a node may be down, or the quorum gone.
const retryTime = time.Minute

// course is a plan under way.
type course struct {
	*Play
	plan    Plan
	begun   time.Time
	due     []moment
	met     map[int]done    // by the step's place in the plan
	refused map[string]bool // what could not be done, and was noted
	faults  int             // that were injected
}

// carryOut does the steps when they are due, and takes each back when it has lasted. A step may find the cluster in a
// state in which it cannot be done any more: that is noted, and no failure, as long as an overlapping plan gets two
// faults.
func (p *Play) carryOut(ctx context.Context, plan Plan) error {
	plan.Steps = slices.Clone(plan.Steps) // see replaceAfter
	c := &course{Play: p, plan: plan, begun: time.Now(), met: map[int]done{}, refused: map[string]bool{}}
	for i, s := range plan.Steps {
		c.schedule(s.At, func() error { return c.try(ctx, i) })
	}
	if plan.Cascade {
		_, standby := p.cascading()
		c.schedule(plan.length(), func() error { return p.endCascade(ctx, standby) })
	}
	for len(c.due) > 0 {
		slices.SortStableFunc(c.due, func(a, b moment) int { return int(a.at - b.at) })
		next := c.due[0]
		c.due = c.due[1:]
		if err := lab.Pause(ctx, next.at-time.Since(c.begun)); err != nil {
			return err
		}
		err := next.do()
		switch next.at = time.Since(c.begun) + time.Second; {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && next.at < next.until:
			c.due = append(c.due, next)
		case err != nil:
			p.note("given up: %v", err)
		default: // what was tried in vain afterwards gives the cluster no more time
			p.injected = time.Now()
		}
	}
	if !plan.Overlapping {
		p.Allow.Uncounted = p.Allow.Serve - guaranteedTime // the time of the steps
		return nil
	}
	p.note("the faults have stopped")
	p.Allow.Back = guaranteedTime + plan.replay()
	p.Allow.Serve = p.injected.Sub(c.begun) + p.Allow.Back
	if c.faults < 2 {
		return fmt.Errorf("%d of the plan's faults could be injected, expected two at least", c.faults)
	}
	return nil
}

func (c *course) schedule(at time.Duration, do func() error) {
	m := moment{at: at, do: do}
	if c.plan.Overlapping {
		m.until = at + retryTime
	}
	c.due = append(c.due, m)
}

// try does a step. In an overlapping plan, one that cannot be done to its target is done to another node, if there is
// one that it can be done to: it is to meet the cluster while that is in trouble.
func (c *course) try(ctx context.Context, i int) error {
	if c.plan.Steps[i].Kind == stepSecondLoss {
		return c.trySecondLoss(ctx, i)
	}
	met := c.meets(ctx, c.plan.Steps[i])
	if !c.plan.Overlapping || met.Target == AllNodes || lossMoments[met.Kind] != "" {
		return c.do(ctx, i, met)
	}
	var errs []error
	nodes := c.nodes()
	first := slices.Index(nodes, met.Node)
	for _, met.Node = range slices.Concat(nodes[first:], nodes[:first]) {
		err := c.areUp(ctx, met.Node)
		if err == nil {
			err = c.do(ctx, i, met)
		}
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	if s := &c.plan.Steps[i]; s.Kind != stepCut && time.Since(c.begun) > s.At+replaceAfter {
		c.note("%s is replaced by a %s", s.Kind, stepCut)
		s.Kind, s.Length, s.Amount = stepCut, max(s.Length, replaceAfter), 0
	}
	return errors.Join(errs...)
}

// replaceAfter is how long a step is tried before a cut takes its place, which needs no PostgreSQL that runs or
// answers.
const replaceAfter = 5 * time.Second

// do does a step to a node, and schedules its end. One that has not returned in time is under way, and counts. What has
// failed halfway is taken back at once.
func (c *course) do(ctx context.Context, i int, met done) error {
	at, what := time.Since(c.begun), met.Kind+" of "+met.Node
	bounded, cancel := context.WithTimeout(ctx, longestStep)
	defer cancel()
	if c.fault.IsZero() {
		c.fault = time.Now()
	}
	undo, err := c.primitive(bounded, ctx, c.plan, met.Step, met.Node)
	c.met[i] = met
	c.Allow = c.plan.allowance(c.nodes(), slices.Collect(maps.Values(c.met)))
	if err != nil && bounded.Err() == nil {
		if !c.refused[what] {
			c.note("%s could not be done: %v", what, err)
		}
		c.refused[what] = true
		if undo != nil && undo() != nil {
			c.schedule(at, undo)
		}
		return err
	}
	c.note("%s", what)
	c.faults++
	if undo != nil {
		c.schedule(at+met.Length, func() error {
			err := undo()
			if err == nil {
				c.note("%s is over", what)
			}
			return err
		})
	}
	return nil
}

// areUp says which of some nodes can run no command.
func (p *Play) areUp(ctx context.Context, nodes ...string) error {
	power, err := p.Lab.Power(ctx)
	for _, node := range nodes {
		if err == nil && (!power[node].Powered || power[node].Frozen) {
			err = errors.New(node + " has no power, or is frozen")
		}
	}
	return err
}

// meets finds the nodes that a step is about to meet. Without a primary it is the one from before.
func (p *Play) meets(ctx context.Context, s Step) done {
	bounded, cancel := context.WithTimeout(ctx, time.Second) // a node that hangs delays the step by that much
	defer cancel()
	primary, err := p.Lab.Primary(bounded)
	if err != nil {
		primary = p.Primary
	}
	return done{Step: s, Node: target(p.nodes(), primary, s.Target), Primary: primary}
}

// target is the node that has a role.
func target(nodes []string, primary string, t Target) string {
	standbys := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == primary })
	switch t {
	case FirstStandby:
		return standbys[0]
	case SecondStandby:
		return standbys[1]
	default:
		return primary
	}
}

func (p *Play) freeze(ctx context.Context, node string) error {
	p.toldLate = true
	return p.Lab.Freeze(ctx, node)
}

// primitive is one step: do it with a bound, and say how it is taken back, within the whole run's.
func (p *Play) primitive(ctx, whole context.Context, plan Plan, s Step, node string) (undo func() error, err error) {
	l := p.Lab
	switch s.Kind {
	case stepKillPostgres:
		return nil, l.KillPostgres(ctx, node)
	case stepKillPostmaster:
		return nil, l.KillPostmaster(ctx, node)
	case stepKillBackend:
		return nil, l.SignalPostgres(ctx, node, "idle", unix.SIGKILL)
	case stepStopPostmaster:
		return p.signalled(ctx, whole, node, "")
	case stepNoCheckpoint:
		return p.signalled(ctx, whole, node, "checkpointer")
	case stepRestart:
		return nil, l.PgCtl(ctx, node, "restart", "--no-wait") // it may answer no query until the long transaction ends
	case stepWriteWAL:
		return nil, p.writeWALOn(ctx, node, s.Amount)
	case stepPauseReplay:
		return p.pauseReplay(ctx, whole, node)
	case stepUseUpSlots:
		return p.takeSlots(ctx, whole, node)
	case stepSwitchover:
		return func() error {
			return p.anywhere(whole, "crm_resource", "--clear", "--resource", lab.CloneResource)
		}, l.StartMove(ctx, node)
	case stepStandbyMode:
		return func() error {
				return p.anywhere(whole, "crm_attribute", "--node", node, "--name", "standby", "--delete")
			},
			p.anywhere(ctx, "crm_attribute", "--node", node, "--name", "standby", "--update", "on")
	case stepKillAgent:
		return p.keepKillingAgent(whole, node)
	case stepStopManager:
		return func() error {
			return p.ifPowered(whole, node, "pkill -CONT -x pacemaker-attrd || true")
		}, p.signalManager(ctx, node, unix.SIGSTOP)
	case stepHideSocket, stepCloseLocal, stepMistypeHost, stepHangArchiver:
		return p.primitiveAround(ctx, whole, s, node)
	default:
		return p.primitiveOfNode(ctx, whole, plan, s, node)
	}
}

// primitiveOfNode is one that concerns a node, or its network.
func (p *Play) primitiveOfNode(
	ctx, whole context.Context, plan Plan, s Step, node string,
) (undo func() error, err error) {
	l := p.Lab
	switch s.Kind {
	case stepRemoveAddress, stepLoseLink, stepDeadSwitch:
		return p.primitiveOfAddress(ctx, whole, s, node)
	case stepFreeze:
		return func() error { return p.thaw(whole, node) }, p.freeze(ctx, node)
	case stepLossInBulk, stepLossAtSegment, stepLossInRecord:
		return p.primitiveAmidstWAL(ctx, whole, plan, s, node)
	case stepPowerLoss, stepSecondLoss:
		return func() error { return l.Boot(whole, node) }, l.KillNode(ctx, node)
	case stepBlackout:
		return func() error { return p.eachOf(p.nodes(), func(n string) error { return l.Boot(whole, n) }) },
			p.eachOf(p.nodes(), func(n string) error { return l.KillNode(ctx, n) })
	case stepCut:
		return func() error { return l.Heal(whole, node) }, l.Cut(ctx, node)
	case stepSilentCut:
		return func() error { return l.Heal(whole, node) }, l.SilentCut(ctx, node)
	case stepCutReplication:
		primary := p.meets(ctx, s).Primary
		return func() error { return p.unblock(whole, primary) }, l.BlockPort(ctx, primary, node, pgPort)
	case stepLosePackets:
		return func() error { return p.unblock(whole, node) }, l.Lose(ctx, node, s.Amount)
	case stepFencingFails:
		failing := plan.fencing()
		failing.Fail = true
		return func() error { return l.SetFencing(whole, plan.fencing()) }, l.SetFencing(ctx, failing)
	case stepFencingLies:
		lying := plan.fencing()
		lying.Early = s.Length
		return func() error {
			return errors.Join(l.SetFencing(whole, plan.fencing()), l.Heal(whole, node),
				l.AwaitLateFencings(whole, s.Length))
		}, errors.Join(l.SetFencing(ctx, lying), l.CutCluster(ctx, node))
	case stepStopCluster:
		stopped := l.StopCluster(ctx, node)
		return func() error {
			if stopped != nil { // Pacemaker still waits for an action, and would end after all
				if err := l.StopCluster(whole, node); err != nil {
					return err
				}
			}
			return p.startCluster(whole, node)
		}, stopped
	}
	return nil, fmt.Errorf("no such step: %s", s.Kind)
}

// primitiveAround is one that leaves PostgreSQL alone.
func (p *Play) primitiveAround(ctx, whole context.Context, s Step, node string) (undo func() error, err error) {
	switch s.Kind {
	case stepHideSocket:
		return func() error { return p.showSocket(whole, node) }, p.hideSocket(ctx, node)
	case stepCloseLocal:
		return func() error {
			return errors.Join(p.areUp(whole, node), p.openLocal(whole, node))
		}, p.closeLocal(ctx, node)
	case stepMistypeHost:
		return func() error { return p.setHost(whole, p.Lab.ResourceParams()["pghost"]) }, p.setHost(ctx, "/tmp")
	}
	return func() error { return releaseArchive(p.Lab) }, hangArchive(p.Lab)
}

// signalled stops a process of PostgreSQL, and lets it go on. By then it may be another one, to which it does nothing.
func (p *Play) signalled(ctx, whole context.Context, node, match string) (undo func() error, err error) {
	return func() error {
		if err := p.Lab.SignalPostgres(whole, node, match, unix.SIGCONT); err != nil {
			p.note("%v", err)
		}
		return nil
	}, p.Lab.SignalPostgres(ctx, node, match, unix.SIGSTOP)
}

func (p *Play) pauseReplay(ctx, whole context.Context, node string) (undo func() error, err error) {
	resume := "select case when pg_is_in_recovery() then pg_wal_replay_resume() end"
	_, err = p.Lab.SQL(ctx, node, "select pg_wal_replay_pause()")
	return func() error {
		bounded, cancel := context.WithTimeout(whole, 3*time.Second)
		defer cancel()
		if _, err := p.Lab.SQL(bounded, node, resume); stillRuns(err) {
			return err
		}
		return nil // a start ends the pause, too
	}, err
}

// stillRuns says that a server which was not reached may be the one from before: it hangs, or has no connection left.
func stillRuns(err error) bool {
	var refusal *pgconn.PgError
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &refusal) && refusal.Code == "53300"
}

// thaw finds the node fenced, often.
func (p *Play) thaw(ctx context.Context, node string) error {
	power, err := p.Lab.Power(ctx)
	if err != nil || !power[node].Frozen {
		return err
	}
	return p.Lab.Thaw(ctx, node)
}

// unblock is not needed on a node that has lost its power meanwhile, and cannot be done on one that is frozen.
func (p *Play) unblock(ctx context.Context, node string) error {
	power, err := p.Lab.Power(ctx)
	if err != nil || !power[node].Powered {
		return err
	}
	return p.Lab.Unblock(ctx, node)
}

// startCluster starts what stepStopCluster has stopped, unless the node was powered anew.
func (p *Play) startCluster(ctx context.Context, node string) error {
	power, err := p.Lab.Power(ctx)
	if err != nil || !power[node].Powered {
		return err
	}
	running, err := p.Lab.Run(ctx, node, "ps", "ax", "-o", "args=")
	if err != nil || strings.Contains(running, "corosync -f") {
		return err
	}
	return p.Lab.StartCluster(ctx, node)
}

// anywhere runs a tool of the cluster's on the first node with quorum that can. What a node that is cut off is told is
// lost when it is fenced.
func (p *Play) anywhere(ctx context.Context, argv ...string) error {
	err := fmt.Errorf("no node can run %v", argv)
	for _, node := range p.nodes() {
		if err = p.withQuorum(ctx, node, argv); err == nil {
			return nil
		}
	}
	return err
}

func (p *Play) withQuorum(ctx context.Context, node string, argv []string) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	quorum, err := p.Lab.Run(ctx, node, "crm_node", "-q")
	if err != nil {
		return err
	}
	if strings.TrimSpace(quorum) != "1" {
		return fmt.Errorf("%s has no quorum", node)
	}
	_, err = p.Lab.Run(ctx, node, argv...)
	return err
}

// keepKillingAgent ends every action of the agent that is under way on a node, again and again. Pacemaker keeps a node
// on which a start has failed from starting again until its failures are cleared: by the agents if they repair, and
// otherwise here.
func (p *Play) keepKillingAgent(whole context.Context, node string) (undo func() error, err error) {
	ctx, stop := context.WithCancel(whole)
	done := make(chan int)
	random := rand.New(rand.NewPCG(p.Rand.Uint64(), 0)) // p's own is for one goroutine
	go func() {
		killed := 0
		for lab.Pause(ctx, time.Duration(10+random.IntN(200))*time.Millisecond) == nil {
			if n, err := p.Lab.KillAgent(ctx, node); err == nil {
				killed += n
			}
		}
		done <- killed
	}()
	return func() error {
		stop()
		p.note("%d actions of the agent on %s were killed", <-done, node)
		if p.shape().unaided() {
			return nil
		}
		return p.anywhere(whole, "crm_resource", "--cleanup", "--resource", lab.Resource, "--node", node)
	}, nil
}
