package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/workload"
)

// Play is a scenario under way.
type Play struct {
	Lab      *lab.Lab
	Mode     Mode
	Variant  string
	Rand     *rand.Rand // the only source of what a scenario leaves to chance
	Size     Size
	Primary  string   // before the fault
	Standbys []string // those of before, the best promotion score first
	Allow    Allowance
	Load     Load // set by Prepare, if a scenario wants more than the light one
	Steady   time.Duration
	Every    time.Duration // as in Options
	Endless  bool          // set by Prepare: see workload.Start

	stand    *stand
	say      func(string)
	clients  *clients
	prober   *prober
	work     *workload.Workload
	began    time.Time
	fault    time.Time // when the first injection began
	injected time.Time // when Play was done, unless it has said when its last fault was over
	marks    map[string]int64
	skew     map[string]time.Duration // how far a node's clock is ahead
	events   []Event
	changes  []time.Time // as in Evidence
	found    []Breach
	remarks  []Breach
	diverged []Divergence
	rebuilt  time.Duration  // spent on rebuilding nodes
	toldLate bool           // as in Evidence
	outage   bool           // the archive is away, or was
	armed    string         // what the failpoint's file says
	rejoined []string       // nodes on which the runner ran "pgsqlms rejoin"
	started  map[string]int // how often Pacemaker of a node was started after it had ended for good
	losses   []Loss
	lack     lack      // of the trouble missingLibrary
	verdicts []Verdict // watchStatus has them until endMeanwhile
	editor   editor

	absent      atomic.Pointer[string] // the node of the trouble absentStandby, until it returns
	clientsHeld atomic.Bool            // by the runner's packet filter, of which the cluster cannot know
	beside      []func()               // each ends something that meanwhile has begun

	noting sync.Mutex // the prober notes, too
	// injecting is shared by injections, and held alone by a probe: the standbys lag during that.
	injecting sync.RWMutex
}

// Size is how much a scenario does that can do more or less of it.
type Size struct {
	Switchovers int // of F18
	ReplayMB    int // WAL that F14 leaves to be replayed
	WALMB       int // the same of F24
}

// Event is something that was done to the cluster, or seen.
type Event struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// note writes down what happens.
func (p *Play) note(format string, args ...any) {
	p.noting.Lock()
	defer p.noting.Unlock()
	e := Event{At: time.Now(), Text: fmt.Sprintf(format, args...)}
	p.events = append(p.events, e)
	p.say(e.Text)
}

// inject does something to the cluster. The first time is the fault's.
func (p *Play) inject(what string, do func() error) error {
	p.injecting.RLock()
	defer p.injecting.RUnlock()
	if p.fault.IsZero() {
		p.fault = time.Now()
	}
	p.note("%s", what)
	p.changed()
	defer p.changed()
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	return nil
}

// changed notes that something was done to the cluster, so that guaranteedTime begins again.
func (p *Play) changed() { p.changes = append(p.changes, time.Now()) }

// patience lengthens a wait for the cluster, so that it does not end before the guarantee is missed.
func (p *Play) patience(bound time.Duration) time.Duration {
	return max(bound, guaranteedTime+p.Allow.Uncounted)
}

// remarked notes what fails no run.
func (p *Play) remarked(i Invariant, format string, args ...any) {
	b := breach(i, format, args...)
	p.remarks = append(p.remarks, b)
	p.note("remark on %s", b)
}

// breached notes an invariant that did not hold, where the scenario can go on.
func (p *Play) breached(i Invariant, format string, args ...any) {
	b := breach(i, format, args...)
	p.found = append(p.found, b)
	p.note("BREACH %s", b)
}

// meanwhile does something beside the scenario, until end or endMeanwhile ends its context.
func (p *Play) meanwhile(ctx context.Context, do func(context.Context)) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() { do(ctx) })
	end = func() {
		cancel()
		done.Wait()
	}
	p.beside = append(p.beside, end)
	return end
}

func (p *Play) endMeanwhile() {
	for _, end := range p.beside {
		end()
	}
}

// nodes are the names of all but an absent one, which no fault meets, and for which nothing waits.
func (p *Play) nodes() []string {
	var names []string
	absent := p.absent.Load()
	for _, n := range p.Lab.Nodes() {
		if absent == nil || n.Name != *absent {
			names = append(names, n.Name)
		}
	}
	return names
}

// lastStandby had the lowest promotion score.
func (p *Play) lastStandby() string { return p.Standbys[len(p.Standbys)-1] }

// monitor is the promoted role's monitor interval.
func (p *Play) monitor() time.Duration { return p.stand.monitor() }

// look finds out the roles before the fault. A standby that has just connected stops streaming for a moment when it
// goes over to the next timeline, so a look at a cluster that was ready may have to be repeated.
func (p *Play) look(ctx context.Context) error {
	var status *lab.Status
	err := lab.Await(ctx, 15*time.Second, 200*time.Millisecond, func(ctx context.Context) error {
		var err error
		if status, err = p.Lab.Status(ctx); err != nil {
			return err
		}
		if missing := status.Missing(); len(missing) > 0 {
			return errors.New(strings.Join(missing, "; "))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("the cluster is not ready: %w", err)
	}
	scores := map[string]int{}
	p.Standbys = nil
	for _, name := range p.nodes() {
		node := status.Nodes[name]
		scores[name], _ = strconv.Atoi(node.Score)
		if node.SQL == "primary" {
			p.Primary = name
			continue
		}
		p.Standbys = append(p.Standbys, name)
	}
	slices.SortStableFunc(p.Standbys, func(a, b string) int { return scores[b] - scores[a] })
	return nil
}

// markLogs remembers how long the logs of nodes are, so that logged gives what was written since.
func (p *Play) markLogs(nodes ...string) {
	if p.marks == nil {
		p.marks = map[string]int64{}
	}
	for _, node := range nodes {
		for _, path := range []string{logPostgres, logPacemaker} {
			file := p.Lab.LogFile(node, path)
			if info, err := os.Stat(file); err == nil {
				p.marks[file] = info.Size()
			}
		}
	}
}

// logged is what a node has written to a log since the beginning. It needs no power.
func (p *Play) logged(node, path string) string {
	file := p.Lab.LogFile(node, path)
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return string(text[min(p.marks[file], int64(len(text))):])
}

func (p *Play) logOf(node string) NodeLog {
	var n NodeLog
	n.parsePostgres(p.logged(node, logPostgres))
	n.parsePacemaker(p.logged(node, logPacemaker), p.began)
	n.shift(-p.skew[node])
	return n
}

func (p *Play) logs() map[string]NodeLog {
	logs := map[string]NodeLog{}
	for _, node := range p.nodes() {
		logs[node] = p.logOf(node)
	}
	return logs
}

// promotions are those since the beginning, by the databases' logs alone, which cost little to read.
func (p *Play) promotions() []promotion {
	logs := map[string]NodeLog{}
	for _, node := range p.nodes() {
		var n NodeLog
		n.parsePostgres(p.logged(node, logPostgres))
		n.shift(-p.skew[node])
		logs[node] = n
	}
	return allPromotions(logs)
}

// awaitPromotion waits until a node has begun a timeline after an instant.
func (p *Play) awaitPromotion(ctx context.Context, after time.Time, bound time.Duration) (string, error) {
	node := ""
	err := lab.Await(ctx, p.patience(bound), 100*time.Millisecond, func(context.Context) error {
		for _, found := range p.promotions() {
			if found.At.After(after) {
				node = found.node
				return nil
			}
		}
		return errors.New("no node was promoted")
	})
	if err != nil && ctx.Err() == nil {
		return "", breach(I6, "%v", err)
	}
	return node, err
}

// awaitWrites waits until a row that was sent after an instant is acknowledged through the virtual IP.
func (p *Play) awaitWrites(ctx context.Context, after time.Time, bound time.Duration) error {
	if err := p.awaitConfirmer(ctx); err != nil {
		return err
	}
	bound = p.patience(bound)
	a, err := p.awaitAck(ctx, after, bound)
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return breach(I6, "after %s %v", bound, err)
	}
	p.note("writes are acknowledged, by %s", a.Node)
	return nil
}

// awaitAck waits for the first such row. If all other nodes have diverged, a primary that may not go on alone
// acknowledges nothing: they are rebuilt, and that time is not counted, provided that the scenario lets each diverge.
func (p *Play) awaitAck(ctx context.Context, after time.Time, bound time.Duration) (writer.Attempt, error) {
	await := func() (writer.Attempt, error) {
		ctx, cancel := context.WithTimeout(ctx, bound)
		defer cancel()
		return p.clients.vip.AwaitAck(ctx, after)
	}
	began := time.Now()
	a, err := await()
	if err == nil || p.Mode != Sync || p.shape().KeepList == metadata.SyncPrefer ||
		!p.Allow.explainsDivergenceOf(p.behindNow(ctx).diverged(), len(p.Standbys)) {
		return a, err
	}
	p.note("nobody can confirm a commit: all other nodes have diverged")
	if _, err := p.whole(ctx); err != nil {
		return a, err
	}
	p.Allow.Serve += time.Since(began)
	p.changed()
	return await()
}

// nobodyPromoted watches for a length of time that no node begins a timeline.
func (p *Play) nobodyPromoted(ctx context.Context, length time.Duration) error {
	before := len(p.promotions())
	end := time.Now().Add(length)
	for time.Now().Before(end) {
		if found := p.promotions(); len(found) > before {
			one := found[before]
			return breach(I1,
				"%s was promoted at %s, when it could not know whether it holds all that was acknowledged", one.node,
				clock(one.At))
		}
		if err := lab.Pause(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	p.note("nobody was promoted for %s", length)
	return nil
}

// served waits, after everything that Play did, for writes that are acknowledged.
func (p *Play) served(ctx context.Context) error {
	if err := p.awaitConfirmer(ctx); err != nil {
		return err
	}
	// Longer than I6 allows, so that a late cluster is told from one that needs a person, and its rows are counted.
	bound := cmp.Or(p.Allow.Back, p.patience(p.Allow.Serve)) + abandonedFencing + 30*time.Second
	if _, err := p.awaitAck(ctx, p.injected, bound); err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return breach(I6, "%v", err)
	}
	return nil
}

// gather collects the evidence. What cannot be had is missing in it, and the checks say so.
func (p *Play) gather(ctx context.Context, vip, all writer.History) Evidence {
	e := Evidence{
		Mode: p.Mode, Fault: p.fault, Calm: p.injected, Before: p.Primary, VIP: vip, All: all, Diverged: p.diverged,
		Started: len(p.started), Rejoined: p.rejoined, Changes: p.changes, Remarks: p.remarks,
		Probes: p.prober.probes, Losses: p.losses, Verdicts: p.verdicts, Edits: p.editor.Edits,
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second+replayBound)
	defer cancel()
	e.After, _ = p.Lab.Primary(ctx) // without one there is nothing to read either, and that is a breach
	switch {
	case p.Allow.Retired:
		e.Ended = true
		var err error
		if e.Stored, err = p.clients.stored(ctx, p.Lab, p.Primary); err != nil {
			e.Stored, e.Unread = nil, []string{fmt.Sprintf("%s: %v", p.Primary, err)}
		}
	case e.After != "":
		if stored, err := p.clients.stored(ctx, p.Lab, e.After); err == nil {
			e.Stored = stored
		}
		e.Copies, e.Unread = p.copies(ctx, e.After)
		e.Work, e.WorkErr = p.checkWork(ctx, e)
	default:
		e.Unread = []string{"there is no primary"}
	}
	if p.shape().unaided() {
		e.Repairs = p.repairs(ctx)
	}
	e.Fencings = p.fencings()
	e.ToldLate = true
	for node := range p.started {
		e.ToldLate = e.ToldLate && hearsOfFencing(node, e.Fencings, p.toldLate)
	}
	e.Logs = p.logs()
	e.Found = p.found // what comparing has found is among it
	return e
}

// checkWork checks the workload's data on the primary, and on the standbys that could be read.
func (p *Play) checkWork(ctx context.Context, e Evidence) (workload.Verdict, error) {
	nodes := []string{e.After}
	for _, c := range e.Copies[min(1, len(e.Copies)):] {
		nodes = append(nodes, c.Node)
	}
	return p.work.Check(ctx, nodes...)
}

// hearsOfFencing says whether a node can have been told that it was fenced: it came back soon, or the device answered
// while it lived.
func hearsOfFencing(node string, fencings []lab.Fencing, backSoon bool) bool {
	return slices.ContainsFunc(fencings, func(f lab.Fencing) bool { return f.Victim == node && (backSoon || f.Early) })
}

// fencings are those since the beginning.
func (p *Play) fencings() []lab.Fencing {
	all, err := p.Lab.Fencings()
	if err != nil {
		p.say(err.Error())
	}
	return slices.DeleteFunc(all, func(f lab.Fencing) bool { return f.Answered.Before(p.began) })
}

// copySQL compares the writers' table by all of its ids.
const copySQL = "select count(*), coalesce(md5(string_agg(id::text, ',' order by id)), '') from " + table

// copies reads what every node holds, and again if the primary has changed meanwhile: a commit whose client has given
// up may come late.
func (p *Play) copies(ctx context.Context, primary string) (copies []Copy, unread []string) {
	for range 5 {
		copies, unread = p.copiesOnce(ctx, primary)
		if len(copies) == 0 {
			break
		}
		if now, err := p.copyOf(ctx, primary); err != nil || now == copies[0] {
			break
		}
	}
	return copies, unread
}

// copiesOnce reads what the primary holds, and every standby that streams once it has replayed all of it; and says of
// which node it could not.
func (p *Play) copiesOnce(ctx context.Context, primary string) (copies []Copy, unread []string) {
	end, err := p.Lab.SQL(ctx, primary, "select pg_current_wal_lsn()")
	if err != nil {
		return nil, []string{fmt.Sprintf("%s: %v", primary, err)}
	}
	first, err := p.copyOf(ctx, primary)
	if err != nil {
		return nil, []string{fmt.Sprintf("%s: %v", primary, err)}
	}
	copies = []Copy{first}
	for _, node := range p.nodes() {
		if node == primary {
			continue
		}
		one, err := p.standbysCopy(ctx, node, end)
		if err != nil {
			unread = append(unread, fmt.Sprintf("%s: %v", node, err))
			continue
		}
		copies = append(copies, one)
	}
	return copies, unread
}

// standbysCopy waits a little for a standby that connects anew at this moment.
func (p *Play) standbysCopy(ctx context.Context, node, end string) (Copy, error) {
	err := lab.Await(ctx, 3*time.Second, 200*time.Millisecond, func(ctx context.Context) error {
		status, err := p.Lab.SQL(ctx, node, "select status from pg_stat_wal_receiver")
		if err != nil || status != "streaming" {
			return errors.Join(fmt.Errorf("its WAL receiver's status is %q", status), err)
		}
		return nil
	})
	if err != nil {
		return Copy{}, err
	}
	if err := p.awaitReplay(ctx, node, end); err != nil {
		p.breached(I4, "%s streams and does not replay: %v", node, err)
		return Copy{}, err
	}
	return p.copyOf(ctx, node)
}

const replayBound = 3 * time.Minute

// awaitReplay waits as long as the replay goes on: a standby that was started again may have gigabytes to read.
func (p *Play) awaitReplay(ctx context.Context, node, lsn string) error {
	const standsStill = 15 * time.Second
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	last, moved := "", time.Now()
	return lab.Await(ctx, replayBound, 100*time.Millisecond, func(ctx context.Context) error {
		out, err := p.Lab.SQL(ctx, node,
			fmt.Sprintf("select pg_last_wal_replay_lsn() >= '%s', pg_last_wal_replay_lsn()", lsn))
		done, at, _ := strings.Cut(out, "|")
		switch {
		case err == nil && done == "t":
			return nil
		case err == nil && at != last:
			last, moved = at, time.Now()
		case time.Since(moved) > standsStill:
			giveUp(fmt.Errorf("it stands still for %s", standsStill))
		}
		return errors.Join(err, errors.New("it has replayed "+last+" of "+lsn))
	})
}

func (p *Play) copyOf(ctx context.Context, node string) (Copy, error) {
	c := Copy{Node: node}
	out, err := p.Lab.SQL(ctx, node, copySQL)
	if err != nil {
		return c, err
	}
	if _, err := fmt.Sscanf(out, "%d|%s", &c.Rows, &c.Sum); err != nil && c.Rows > 0 {
		return c, fmt.Errorf("reading %q: %w", out, err)
	}
	c.History, err = p.Lab.SQL(ctx, node, historySQL)
	return c, err
}

// historySQL reads the newest timeline's history that a node has. A standby has the files of all that it followed.
const historySQL = `select coalesce((select f || ': ' || regexp_replace(pg_read_file('pg_wal/' || f), '\s+', ' ', 'g')
  from pg_ls_dir('pg_wal') f where f ~ '^[0-9A-F]{8}\.history$' order by f desc limit 1), 'timeline 1')`

// asBreach takes an error of the cluster's making as the breach it is.
func asBreach(err error) (Breach, bool) {
	var b Breach
	return b, errors.As(err, &b)
}
