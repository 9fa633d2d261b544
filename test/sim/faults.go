package sim

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/metadata"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/pacemaker"
	"pgsqlms/test/sim/postgres"
)

// Kind is a kind of fault, or of an administrator's work.
type Kind string

// The kinds.
const (
	PowerLoss       Kind = "power loss"
	Blackout        Kind = "power loss on all nodes"
	Freeze          Kind = "frozen node"
	Partition       Kind = "partition"
	CorosyncCut     Kind = "partition of Corosync's network alone"
	Outage          Kind = "outage of the whole network"
	ReplicationCut  Kind = "cut between two PostgreSQL servers"
	Unreachable     Kind = "cut between one PostgreSQL server and all others"
	DataDiskHang    Kind = "hanging data disk"
	SystemDiskHang  Kind = "hanging system disk"
	RunFull         Kind = "full /run"
	ClockJump       Kind = "clock jump"
	Load            Kind = "high load"
	Crash           Kind = "killed postmaster"
	BackendCrash    Kind = "killed backend"
	Hang            Kind = "PostgreSQL under SIGSTOP"
	DamagedWAL      Kind = "damaged WAL page and killed postmaster"
	BulkWrite       Kind = "bulk write"
	SlowReplay      Kind = "slow replay"
	Lag             Kind = "late WAL"
	NoConnections   Kind = "no free connection"
	AttributesLost  Kind = "attributes erased from the CIB"
	KillAgent       Kind = "killed process of the agent"
	SlowCall        Kind = "slow call of the agent"
	AttrdCrash      Kind = "killed attrd"
	AttrdHang       Kind = "hanging attrd"
	AttrdSlow       Kind = "late attributes"
	CIBSavedLate    Kind = "CIB saved late"
	PacemakerCrash  Kind = "killed Pacemaker"
	CorosyncCrash   Kind = "killed Corosync"
	InterfaceDown   Kind = "network interface down, which ends Corosync"
	SlowCIB         Kind = "slow answers of the CIB"
	SlowResource    Kind = "a slow resource that is started before a promotion"
	AbortTransition Kind = "unrelated attribute change"
	ManyAborts      Kind = "an attribute that often changes"
	FencingSlow     Kind = "slow fencing"
	FencingFails    Kind = "failing fencing"
	FencingLies     Kind = "fencing that reports success early"
	Switchover      Kind = "switchover"
	StandbyMode     Kind = "standby mode"
	Maintenance     Kind = "maintenance mode"
	Restart         Kind = "pgsqlms restart"
	StopNode        Kind = "cluster stopped on one node"
	ColdStart       Kind = "cluster stopped on all nodes"
	Reconfigure     Kind = "unrelated change of the configuration"
	ChangeParameter Kind = "change of a parameter"
)

// kind describes one.
type kind struct {
	kind Kind
	// inject makes it happen, and returns what ends it, if it lasts.
	inject func(*injection) (undo func())
	share  float64 // of the seeds that use it

	lasts        bool
	standing     bool // it may be a property of the cluster, and last from the beginning to the end
	movesPrimary bool // often, if it hits the primary; or it has the primary promoted again
	// it may outlast the other faults: the cluster has to do without the node, or say that it cannot
	takesNodeAway bool
	goesWith      []Kind // with which it matters: a seed that uses it uses some of those, too
	harms         bool   // a monitor may fail for it
	ownStream     bool   // it is drawn from a random stream of its own, and so changes nothing else in a seed's plan
}

var kinds = []kind{
	{kind: PowerLoss, inject: powerLoss, share: 0.6, lasts: true, movesPrimary: true, takesNodeAway: true},
	{kind: Blackout, inject: blackout, share: 0.25, lasts: true, goesWith: []Kind{CIBSavedLate}},
	{kind: Freeze, inject: freeze, share: 0.15, lasts: true, movesPrimary: true, harms: true},
	{kind: Partition, inject: partition, share: 0.5, lasts: true, movesPrimary: true},
	{kind: CorosyncCut, inject: partition, share: 0.2, lasts: true, movesPrimary: true},
	{kind: ReplicationCut, inject: cutReplication, share: 0.2, lasts: true},
	{kind: DataDiskHang, inject: hangDisk, share: 0.08, lasts: true, harms: true},
	{kind: SystemDiskHang, inject: hangDisk, share: 0.08, lasts: true},
	{kind: RunFull, inject: fillRun, share: 0.08, lasts: true},
	{kind: ClockJump, inject: jumpClock, share: 0.1},
	{kind: Load, inject: load, share: 0.15, lasts: true, standing: true},
	{kind: Crash, inject: crash, share: 0.4, movesPrimary: true, goesWith: []Kind{SlowReplay}, harms: true},
	{kind: BackendCrash, inject: crashBackend, share: 0.1, harms: true},
	{kind: Hang, inject: hang, share: 0.1, lasts: true, movesPrimary: true, harms: true},
	{kind: DamagedWAL, inject: damageWAL, share: 0.1, movesPrimary: true, harms: true},
	{kind: BulkWrite, inject: bulkWrite, share: 0.15},
	{kind: SlowReplay, inject: slowReplay, share: 0.15, lasts: true, standing: true},
	{kind: Lag, inject: lag, share: 0.2, lasts: true, standing: true},
	{kind: NoConnections, inject: useUpConnections, share: 0.05, lasts: true},
	{kind: AttributesLost, inject: loseAttributes, share: 0.05},
	{kind: KillAgent, inject: killAgent, share: 0.25},
	{kind: SlowCall, inject: slowCall, share: 0.2, harms: true},
	{kind: AttrdCrash, inject: killAttrd, share: 0.12},
	{kind: AttrdHang, inject: hangAttrd, share: 0.08, lasts: true},
	{kind: AttrdSlow, inject: delayAttrd, share: 0.12, lasts: true, standing: true},
	{kind: CIBSavedLate, inject: delayCIBSave, share: 0.15, lasts: true, standing: true},
	{kind: PacemakerCrash, inject: crashPacemaker, share: 0.12, movesPrimary: true},
	{kind: CorosyncCrash, inject: crashCorosync, share: 0.1, lasts: true, movesPrimary: true},
	{kind: InterfaceDown, inject: takeInterfaceDown, share: 0.05, lasts: true, movesPrimary: true},
	{kind: SlowCIB, inject: slowDownCIB, share: 0.12, lasts: true, standing: true},
	{kind: SlowResource, inject: slowResource, share: 0.15, lasts: true, standing: true},
	{kind: OutsiderStops, inject: stopOutsider, lasts: true}, // only seeds with an outsider use these two
	{kind: ArchiveCut, inject: cutArchive, lasts: true},
	{kind: LostDataDisk, inject: loseDisks, lasts: true, takesNodeAway: true}, // only addDiskEpisode uses these four
	{kind: LostSystemDisk, inject: loseDisks, lasts: true, takesNodeAway: true},
	{kind: LostDisks, inject: loseDisks, lasts: true, takesNodeAway: true},
	{kind: ReplacedData, inject: replaceInStandbyMode, lasts: true, takesNodeAway: true},
	{kind: StateLost, inject: loseState, lasts: true, standing: true, ownStream: true},
	{kind: ArchiveAway, inject: takeArchiveAway, lasts: true, ownStream: true},
	{kind: Removal, inject: remove, lasts: true, ownStream: true},
	{kind: RecordInSegment, inject: writeLargeRecord, ownStream: true},
	{kind: RecordAtSegmentEnd, inject: writeLargeRecord, ownStream: true},
	{kind: RecordOfSegments, inject: writeLargeRecord, ownStream: true},
	{kind: BusyCheckpointer, inject: occupyCheckpointer, lasts: true, ownStream: true},
	{kind: Tap, inject: tapStandby, lasts: true, ownStream: true},
	{kind: Reload, inject: reloadByHand, ownStream: true},
	{kind: Unreachable, inject: cutAllReplication, lasts: true, ownStream: true},
	{kind: Outage, inject: cutAll, lasts: true, ownStream: true},
	{kind: OneWay, inject: cutOneWay, lasts: true, ownStream: true},
	{kind: SlowDemotion, inject: slowDownDemotions, lasts: true, ownStream: true},
	{kind: SiteFollow}, // injectAll carries out these two
	{kind: SitePromote},
	{kind: AbortTransition, inject: abortTransition, share: 0.25},
	{kind: ManyAborts, inject: abortOften, share: 0.55, lasts: true, standing: true},
	{kind: FencingSlow, inject: spoilFencing, share: 0.2, lasts: true, standing: true},
	{kind: FencingFails, inject: spoilFencing, share: 0.1, lasts: true},
	{kind: FencingLies, inject: lie, share: 0.25, lasts: true, standing: true, goesWith: []Kind{Freeze, InterfaceDown}},
	{kind: Switchover, inject: switchover, share: 0.15, movesPrimary: true},
	{kind: StandbyMode, inject: standbyMode, share: 0.35, lasts: true, movesPrimary: true, takesNodeAway: true},
	{kind: Maintenance, inject: maintenance, share: 0.1, lasts: true},
	{kind: Restart, inject: restart, share: 0.1, harms: true},
	{kind: StopNode, inject: stopNode, share: 0.15, lasts: true, movesPrimary: true, takesNodeAway: true},
	{kind: ColdStart, inject: coldStart, share: 0.1, lasts: true},
	{kind: Reconfigure, inject: reconfigure, share: 0.1},
	{kind: ChangeParameter, inject: changeParameter, share: 0.15, movesPrimary: true, goesWith: []Kind{SlowCIB}},
}

func describe(k Kind) kind {
	return kinds[slices.IndexFunc(kinds, func(d kind) bool { return d.kind == k })]
}

func powerLoss(i *injection) func() {
	i.node.lose()
	return func() {
		i.node.heldOff--
		i.node.boot()
	}
}

// blackout boots the nodes again in any order.
func blackout(i *injection) func() {
	for _, n := range i.nodes {
		n.lose()
	}
	return func() {
		i.oneByOne(func(n *node) {
			n.heldOff--
			n.boot()
		})
	}
}

// oneByOne does something on each node, in any order and with pauses in which those before may elect a DC.
func (i *injection) oneByOne(do func(*node)) {
	longest, pause := machine.Pick(i.random, time.Second, 15*time.Second, 30*time.Second), time.Duration(0)
	for _, index := range i.random.Perm(len(i.nodes)) {
		i.lastFor(pause, func() { do(i.nodes[index]) })
		pause += i.random.Between(0, longest)
	}
}

func freeze(i *injection) func() {
	i.node.Freeze()
	return i.node.Thaw
}

// split is a set of links that are cut.
type split struct {
	side, other    []*node
	corosync, data bool
	leaks          bool // data still pass from side to other
}

// partition cuts off the target, and perhaps others with it.
func partition(i *injection) func() {
	others := i.others(i.node)
	i.random.Shuffle(len(others), func(a, b int) { others[a], others[b] = others[b], others[a] })
	with := machine.Pick(i.random, 0, i.random.IntN(len(others)))
	if partner := slices.Index(others, i.find(i.fault.With)); i.fault.With != "" && partner >= 0 && len(others) > 1 {
		others[0], others[partner], with = others[partner], others[0], 1
	}
	if i.fault.With == Nobody {
		with = 0
	}
	for _, n := range others[:with] {
		n.Notef("is on the side of %s", i.node.Name)
	}
	side := append([]*node{i.node}, others[:with]...)
	return i.cut(&split{side: side, other: others[with:], corosync: true, data: i.fault.Kind == Partition})
}

func cutReplication(i *injection) func() {
	other := i.lastPrimary()
	if other == i.node {
		other = machine.Pick(i.random, i.others(i.node)...)
	}
	other.Notef("is the other end")
	return i.cut(&split{side: []*node{i.node}, other: []*node{other}, data: true})
}

func cutAllReplication(i *injection) func() {
	return i.cut(&split{side: []*node{i.node}, other: i.others(i.node), data: true})
}

func (c *cluster) cut(s *split) (mend func()) {
	apply := func() {
		separates := func(a, b *machine.Node, network func(*split) bool) bool {
			return slices.ContainsFunc(c.splits, func(s *split) bool {
				return network(s) && slices.Contains(s.side, c.of(a)) && slices.Contains(s.other, c.of(b))
			})
		}
		c.world.Corosync.SetCuts(func(a, b *machine.Node) bool {
			return separates(a, b, func(s *split) bool { return s.corosync })
		})
		c.world.Data.SetLeaks(func(from, to *machine.Node) bool {
			return !separates(from, to, func(s *split) bool { return s.data && !s.leaks }) &&
				!separates(to, from, func(s *split) bool { return s.data })
		})
		c.world.Data.SetCuts(func(a, b *machine.Node) bool {
			return separates(a, b, func(s *split) bool { return s.data })
		})
	}
	c.splits = append(c.splits, s)
	apply()
	return func() {
		c.splits = slices.DeleteFunc(c.splits, func(other *split) bool { return other == s })
		apply()
	}
}

func hangDisk(i *injection) func() {
	disk := i.node.DataDisk
	if i.fault.Kind == SystemDiskHang {
		disk = i.node.SystemDisk
	}
	disk.SetHung(true)
	return func() { disk.SetHung(false) }
}

func fillRun(i *injection) func() {
	i.node.host.RunFull = i.node.On()
	return func() { i.node.host.RunFull, i.node.runWasFull = false, i.world.Elapsed() }
}

func jumpClock(i *injection) func() {
	by := i.random.Between(0,
		machine.Pick(i.random, 5*time.Second, time.Minute, time.Hour)) * machine.Pick[time.Duration](i.random, -1, 1)
	i.node.Notef("the clock jumps by %s", by.Round(time.Millisecond))
	i.node.JumpClock(by)
	return nil
}

func load(i *injection) func() {
	i.node.Slowdown = machine.Pick(i.random, 3, 10, 20)
	return func() { i.node.Slowdown = 1 }
}

func crash(i *injection) func() {
	i.postgres.KillPostmaster(i.node.Node, i.random.Between(0, machine.Pick(i.random, 0, 0, 5*time.Second)))
	return nil
}

func crashBackend(i *injection) func() {
	i.node.selfRestarted = i.world.Elapsed()
	i.postgres.KillBackend(i.node.Node)
	return nil
}

func hang(i *injection) func() {
	i.postgres.SuspendPostmaster(i.node.Node, true)
	return func() { i.postgres.SuspendPostmaster(i.node.Node, false) }
}

// damageWAL spares standbys, and a second node: "disks keep what was flushed" is a condition of the guarantee, and the
// manual promises more only for one primary's WAL.
func damageWAL(i *injection) func() {
	n := i.node
	second := slices.ContainsFunc(i.others(n), func(other *node) bool { return other.damagedAt != never })
	if n == i.primary() && !second && i.postgres.DamageWAL(n.Node) {
		n.damagedAt, i.firstDamage = i.world.Elapsed(), cmp.Or(i.firstDamage, i.world.Elapsed())
	}
	return crash(i)
}

func bulkWrite(i *injection) func() {
	if primary := i.primary(); primary != nil {
		i.postgres.Load(primary.Node, machine.Pick[uint64](i.random, 20<<20, 200<<20, 1<<30))
	}
	return nil
}

func slowReplay(i *injection) func() {
	i.postgres.SetReplayRate(i.node.Node, machine.Pick[uint64](i.random, 2<<20, 20<<20))
	return func() { i.postgres.SetReplayRate(i.node.Node, 0) }
}

func lag(i *injection) func() {
	i.postgres.SetLag(i.node.Node, i.random.Between(0, machine.Pick(i.random, 100*time.Millisecond, 3*time.Second)))
	return func() { i.postgres.SetLag(i.node.Node, 0) }
}

func useUpConnections(i *injection) func() {
	i.postgres.Deny(i.node.Node, postgres.TooManyConnections)
	return func() { i.postgres.Deny(i.node.Node, postgres.Allow) }
}

func loseAttributes(i *injection) func() {
	i.pacemaker.LoseWrittenAttributes(i.node.Node)
	return nil
}

// killAgent kills the process whose call has triggered the fault, before or after that takes effect, or else any on the
// node.
func killAgent(i *injection) func() {
	switch running := i.node.Processes(); {
	case i.call != nil && i.random.Chance(0.5):
		i.noteKilled(i.call.Process)
		i.call.Process.Kill()
	case i.call != nil:
		i.noteKilled(i.call.Process)
		i.call.Process.KillAtNextCall()
	case len(running) > 0:
		p := machine.Pick(i.random, running...)
		i.node.Notef("it is %s", p.Name)
		i.noteKilled(p)
		p.Kill()
	}
	return nil
}

func slowCall(i *injection) func() {
	if i.call != nil && i.fault.When.Delay == 0 {
		i.delay = i.random.Between(0, machine.Pick(i.random, time.Second, 4*time.Second, 15*time.Second))
		i.of(i.call.Process.Node).harmEnded = i.world.Elapsed()
		i.progress.lastSeen[SlowCall] = max(i.progress.lastSeen[SlowCall], i.world.Elapsed()+i.delay)
		i.call.Process.Node.Notef("the call takes %s", i.delay.Round(time.Millisecond))
	}
	return nil
}

func killAttrd(i *injection) func() {
	i.node.interrupt()
	i.pacemaker.KillAttrd(i.node.Node)
	return nil
}

func hangAttrd(i *injection) func() {
	i.pacemaker.HangAttrd(i.node.Node, true)
	return func() { i.pacemaker.HangAttrd(i.node.Node, false) }
}

func delayAttrd(i *injection) func() {
	i.pacemaker.DelayAttrd(i.node.Node,
		i.random.Between(0, machine.Pick(i.random, 300*time.Millisecond, 3*time.Second)))
	return func() { i.pacemaker.DelayAttrd(i.node.Node, 0) }
}

const latestCIBSave = 20 * time.Second

// delayCIBSave hits the target, or all nodes, as if they shared their storage.
func delayCIBSave(i *injection) func() {
	by, nodes := i.random.Between(0, latestCIBSave), machine.Pick(i.random, []*node{i.node}, i.nodes, i.nodes)
	set := func(delay time.Duration) {
		for _, n := range nodes {
			i.pacemaker.DelayCIBSave(n.Node, delay)
		}
	}
	set(by)
	return func() { set(0) }
}

func crashPacemaker(i *injection) func() {
	i.noteAbandoned(i.node)
	i.pacemaker.CrashPacemaker(i.node.Node)
	return nil
}

// crashCorosync takes Pacemaker with it, which stops nothing. Both stay down until the fault ends, or the node boots.
func crashCorosync(i *injection) func() {
	i.node.heldStopped++
	i.noteAbandoned(i.node)
	i.pacemaker.KillCorosync(i.node.Node)
	return func() { i.startAgain(i.node) }
}

// takeInterfaceDown brings the links back some time before Corosync is started again.
func takeInterfaceDown(i *injection) func() {
	restart, mend := crashCorosync(i),
		i.cut(&split{side: []*node{i.node}, other: i.others(i.node), corosync: true, data: true})
	return func() {
		mend()
		i.lastFor(i.random.Between(0, time.Minute), restart)
	}
}

// slowCIB is a CIB manager that is busy, and answers some requests after seconds.
type slowCIB struct {
	on        *machine.Node // nil for all nodes
	share     float64       // of the requests
	random    *machine.Rand
	busyUntil map[*machine.Node]time.Duration // if it is busy in bursts: until then, all requests are slow
}

// cibCalls are the calls of the agent that the CIB manager answers.
var cibCalls = []string{
	"Property", "PropertyAt", "SetProperty", "PreferThisCIB", "CIB", "State", "StoredScore",
	"StepBack", "StepForward", "KeepCrashedDown", "LetCrashedStart",
}

func (s *slowCIB) delay(call machine.Call) time.Duration {
	n := call.Process.Node
	if s.on != nil && s.on != n || !slices.Contains(cibCalls, call.Name) {
		return 0
	}
	now := n.World.Elapsed()
	inBurst := now < s.busyUntil[n]
	if !inBurst && !s.random.Chance(s.share) {
		return 0
	}
	delay := s.random.Between(time.Second, 4*time.Second)
	if s.busyUntil != nil && !inBurst {
		s.busyUntil[n] = now + delay
	}
	return delay
}

func slowDownCIB(i *injection) func() {
	s := &slowCIB{share: machine.Pick(i.random, 0.05, 0.15, 0.3), random: i.random}
	if i.fault.For != Forever && i.random.Chance(0.5) {
		s.on, s.share = i.node.Node, 1
	}
	if i.random.Chance(0.5) {
		s.busyUntil = map[*machine.Node]time.Duration{}
	}
	i.slowCIBs = append(i.slowCIBs, s)
	return func() { i.slowCIBs = slices.DeleteFunc(i.slowCIBs, func(other *slowCIB) bool { return other == s }) }
}

func slowResource(i *injection) func() {
	i.pacemaker.DelayPromotion(i.random.Between(0, machine.Pick(i.random, 15*time.Second, 45*time.Second)))
	return func() { i.pacemaker.DelayPromotion(0) }
}

// changeParameter has Pacemaker reload the instances. As a rule a script changes several, each of which aborts the
// transition.
func changeParameter(i *injection) func() {
	var pause time.Duration
	for range 1 + i.random.IntN(10) {
		i.world.After(pause, func() { i.pacemaker.ChangeParameter(i.console()) })
		pause += i.random.Between(20*time.Millisecond, 60*time.Millisecond)
	}
	return nil
}

// abortOften stands for a health or ping attribute. Only the changes that matter are made: those during an action.
func abortOften(i *injection) func() {
	i.aborts = i.random
	return func() { i.aborts = nil }
}

// abortDuring aborts the transition at the end of some of the actions that change an instance.
func (c *cluster) abortDuring(call machine.Call) {
	changes := []string{metadata.Start, metadata.Stop, metadata.Promote, metadata.Demote}
	if c.aborts != nil && call.Name == "exit" && slices.Contains(changes, call.Process.Name) && c.aborts.Chance(0.4) {
		c.pacemaker.SetUnrelatedAttribute(call.Process.Node)
	}
}

func lie(i *injection) func() {
	i.fencingEarly = i.random.Between(time.Second,
		machine.Pick(i.random, 15*time.Second, 90*time.Second, 90*time.Second, 3*time.Minute))
	return func() { i.fencingEarly = 0 }
}

func spoilFencing(i *injection) func() {
	f := pacemaker.Fencing{Fails: i.fault.Kind == FencingFails}
	if i.fault.Kind == FencingSlow {
		f.Delay = i.random.Between(time.Second, 20*time.Second)
	}
	i.pacemaker.SetFencing(f)
	return func() { i.pacemaker.SetFencing(pacemaker.Fencing{}) }
}
