package diagnosis_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/maybe"
)

// cluster is a survey of a healthy cluster, taken on n2. n1 is the primary, and cib is the XML behind it.
type cluster struct {
	check.Facts
	t      *testing.T
	cib    string
	target string // of a switchover
}

func healthy(t *testing.T) *cluster {
	t.Helper()
	read := func(name string) string {
		text, err := os.ReadFile("../../../crm/testdata/healthy." + name + ".xml")
		require.NoError(t, err)
		return string(text)
	}
	f := &cluster{t: t, cib: read("cib")}
	f.State, _ = crm.ParseState(read("mon"))
	f.write("", "")
	f.Node, f.Resource, f.Taken = "n2", f.CIB.Resources[0], f.CIB.Written.Add(time.Minute)
	f.ByAddress.Err = survey.ErrNotAsked
	f.Local = follows()
	f.Others = map[string]survey.Answer{"n1": leads("n2", "n3"), "n3": follows()}
	return f
}

// write replaces text in the CIB.
func (f *cluster) write(old, text string) {
	require.Contains(f.t, f.cib, old)
	f.cib = strings.Replace(f.cib, old, text+old, 1)
	cib, err := crm.ParseCIB(f.cib)
	require.NoError(f.t, err)
	f.CIB = cib
}

const end wal.LSN = 0x1742228

func leads(standbys ...string) survey.Answer {
	r := query.Report{
		System: "7", End: wal.Position{Timeline: 2, LSN: end}, SynchronousStandbyNames: "ANY 1 (n1, n2, n3)",
	}
	for _, name := range standbys {
		at := end
		r.Standbys = append(r.Standbys, query.StandbyReport{
			ApplicationName: name, State: "streaming", SyncState: "quorum", Flush: &at, Replay: &at,
		})
	}
	return survey.Answer{Report: r}
}

func follows() survey.Answer {
	return survey.Answer{Report: query.Report{
		System: "7", InRecovery: true, End: wal.Position{Timeline: 2, LSN: end}, Replay: end,
		Receiver: &query.ReceiverReport{Status: "streaming", Timeline: 2, Host: "10.77.0.100", Port: "5432"},
	}}
}

func (f *cluster) report(node string, change func(*query.Report)) {
	other := f.Others[node]
	change(&other.Report)
	f.Others[node] = other
}

func (f *cluster) member(node string, change func(*crm.Node)) {
	n := slices.IndexFunc(f.State.Nodes, func(n crm.Node) bool { return n.Name == node })
	change(&f.State.Nodes[n])
}

func (f *cluster) instance(resource, node string, change func(*crm.Instance)) {
	n := slices.IndexFunc(f.State.Instances, func(i crm.Instance) bool {
		return i.Resource == resource && (node == "" || i.Node == node)
	})
	change(&f.State.Instances[n])
}

// gone makes neither Pacemaker nor PostgreSQL answer on n3.
func (f *cluster) gone(change func(*crm.Node)) {
	f.member("n3", change)
	f.Others["n1"], f.Others["n3"] = leads("n2"), survey.Answer{Err: errSilent}
}

// idle makes n3 run without streaming.
func (f *cluster) idle() {
	f.Others["n1"] = leads("n2")
	f.report("n3", func(r *query.Report) { r.Receiver = nil })
}

func (f *cluster) stopped() {
	f.Others["n1"], f.Others["n3"] = leads("n2"), survey.Answer{Err: errSilent}
	f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Role = crm.RoleStopped })
}

// demoted leaves the cluster without a primary.
func (f *cluster) demoted() {
	f.instance("pgsqld", "n1", func(i *crm.Instance) { i.Role = crm.RoleUnpromoted })
	f.Others["n1"] = follows()
}

func (f *cluster) alone() { f.StateErr, f.State = errSilent, crm.State{} }

// tells sets the status that the agent on n3 publishes; scored sets that node's promotion score.
func (f *cluster) tells(text string) {
	f.write(`<nvpair id="status-3-master-pgsqld"`, `<nvpair id="x" name="pgsqld-status" value="`+text+`"/>`)
}

func (f *cluster) scored(score string) {
	f.cib = strings.Replace(f.cib, `name="master-pgsqld" value="990"`, `name="master-pgsqld" value="`+score+`"`, 1)
	f.write("", "")
}

var errSilent = errors.New("no answer")

// examples make each condition true, except for those of check, which package commands tests.
var examples = map[diagnosis.Code]func(*cluster){
	"login-refused":              func(f *cluster) { f.refused("n1", "n3", remote.LoginRule) },
	"locale-missing":             func(f *cluster) { f.lacksLocale("n3") },
	"library-missing":            func(f *cluster) { f.lacksHstore("hstore") },
	"nodes-differ-in-sort-order": func(f *cluster) { f.differsInICU(readiness.ICU) },
	"not-self-tested": func(f *cluster) {
		f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{})
	},
	"readiness-unknown": func(f *cluster) { f.Readiness.OwnErr = errSilent },
	"libraries-unknown": func(f *cluster) {
		f.lacksHstore("")
		f.Readiness.Needs = maybe.Failed[readiness.Needs](errSilent)
	},
	"libraries-differ": func(f *cluster) {
		f.lacksHstore("")
		f.Readiness.Needs = maybe.Answered(readiness.Needs{Unsearched: 190})
	},
	"promotion-waited":   func(f *cluster) { f.refusedPromotion("waits for n1") },
	"primary-reloaded":   (*cluster).reloaded,
	"standby-crashed":    (*cluster).crashedStandby,
	"stall-unknown":      func(f *cluster) { f.Stall = maybe.Failed[query.Stall](errSilent) },
	"too-few-for-quorum": func(f *cluster) { f.CIB.NodeNames = append(f.CIB.NodeNames, "n4", "n5") },
	"login-unanswered": func(f *cluster) {
		f.refused("n2", "n3", remote.LoginUnanswered)
		f.report("n3", func(r *query.Report) { r.Started = f.Taken.Add(-time.Hour) })
	},
	"locales-unknown": func(f *cluster) {
		f.Readiness.Locales = map[string]maybe.Result[readiness.Locales]{
			"n3": maybe.Failed[readiness.Locales](errSilent),
		}
	},

	"not-one-primary":     (*cluster).demoted,
	"settings-unreadable": func(f *cluster) { f.Resource.Params["settings"] = "work_mem" },
	"drill-unfinished": func(f *cluster) {
		f.Resource.Params["settings"] = settings.Access + "='" + diagnosis.DrillRule + "'"
	},
	"setting-not-applied": func(f *cluster) { f.Resource.Params["settings"] = "work_mem=8MB" },
	"setting-refused": func(f *cluster) {
		f.Resource.Params["settings"] = "ssl=on"
		f.report("n3", func(r *query.Report) { r.SettingsRefused = "ssl='on: no certificate'" })
	},
	diagnosis.NotFollowed: func(f *cluster) {
		lacks := []follow.Problem{{Cause: follow.Conflict, What: "the setting work_mem"}}
		f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{"n3": {Unfollowed: lacks}})
	},
	"outsider-is-node":     func(f *cluster) { f.Resource.Params["sync_outsiders"] = "n3" },
	"outsider-unready":     func(f *cluster) { f.Resource.Params["sync_outsiders"] = "barman_receive_wal" },
	"slot-receiver-away":   func(f *cluster) { f.Resource.Params["permanent_slots"] = "barman" },
	"next-primary-differs": func(f *cluster) { f.configured("work_mem", "8MB", "4MB", "4MB") },
	"no-target":            func(f *cluster) { f.Others["n1"] = leads() },
	"unknown-target":       func(f *cluster) { f.target = "n9" },
	"shrinks": func(f *cluster) {
		f.report("n1", func(r *query.Report) {
			r.Sizes, r.PendingRestart = map[string]int{"max_connections": 100}, []string{"max_connections"}
		})
		f.Next = maybe.Answered(map[string]pg.NextStart{"n1": {Sizes: map[string]int{"max_connections": 50}}})
	},
	"stays-behind": func(f *cluster) { f.target = "n3"; f.keepsOff("pgsql-vip", -crm.Infinity) },
	"takes-role-back": func(f *cluster) {
		f.target = "n3"
		f.CIB.Locations = []crm.Location{{ID: "x", Resource: "pgsqld-clone", Node: "n1", Score: 1000}}
	},
	"pacemaker-silent":  (*cluster).alone,
	"no-coordinator":    func(f *cluster) { f.State.DC = "" },
	"conninfo-refused":  func(f *cluster) { f.conninfoFails(libpq.ErrRefused) },
	"no-quorum":         func(f *cluster) { f.State.Quorum = false },
	"no-quorum-ignored": func(f *cluster) { f.State.Quorum, f.CIB.Properties["no-quorum-policy"] = false, "ignore" },
	"fencing-off":       func(f *cluster) { f.CIB.Properties["stonith-enabled"] = "false" },
	"no-fence-device": func(f *cluster) {
		f.instance("fencing", "", func(i *crm.Instance) { i.Role = crm.RoleStopped })
	},
	"fence-device-down": func(f *cluster) {
		f.State.Instances = append(f.State.Instances, crm.Instance{Resource: "other", Agent: "stonith:fence_x"})
	},
	"fencing-trouble":  func(f *cluster) { f.State.Fencings = []crm.Fencing{{Target: "n3", Status: "pending"}} },
	"maintenance-mode": func(f *cluster) { f.State.Maintenance = true },
	"transition": func(f *cluster) {
		f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Pending = "Stopping" })
	},
	"transition-of-resource": func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Pending = "Stopping" })
	},

	"two-primaries":      func(f *cluster) { f.Others["n3"] = leads() },
	"no-primary":         (*cluster).demoted,
	"primary-unplaced":   func(f *cluster) { f.alone(); f.ByAddress, f.Others = leads(), nil },
	"primary-unknown":    func(f *cluster) { f.alone(); f.Others = nil },
	"not-promotable":     func(f *cluster) { f.Resource.Meta = nil },
	"target-role":        func(f *cluster) { f.demoted(); f.Resource.Meta["target-role"] = "Unpromoted" },
	"all-stopped":        func(f *cluster) { f.demoted(); f.CIB.Properties["stop-all-resources"] = "true" },
	"resource-unmanaged": func(f *cluster) { f.demoted(); f.Resource.Meta["is-managed"] = "false" },
	"commits-hang":       func(f *cluster) { f.Others["n1"] = leads() },

	diagnosis.NodeLost:    func(f *cluster) { f.member("n3", func(n *crm.Node) { n.Unclean = true }) },
	"node-offline":        func(f *cluster) { f.gone(func(n *crm.Node) { n.Online = false }) },
	"pacemaker-down":      func(f *cluster) { f.member("n3", func(n *crm.Node) { n.Online = false }) },
	"node-joining":        func(f *cluster) { f.gone(func(n *crm.Node) { n.Online, n.Pending = false, true }) },
	"node-in-standby":     func(f *cluster) { f.member("n3", func(n *crm.Node) { n.Standby = true }) },
	"node-in-maintenance": func(f *cluster) { f.member("n3", func(n *crm.Node) { n.Maintenance = true }) },
	"node-leaving":        func(f *cluster) { f.member("n3", func(n *crm.Node) { n.Shutdown = true }) },

	"commits-at-risk": func(f *cluster) {
		f.tells("diverged: left timeline 2")
		f.Diverged = map[string]journal.Divergence{"n3": {Alone: journal.WasAlone}}
	},
	"diverged":                func(f *cluster) { f.tells("diverged: left timeline 2") },
	diagnosis.ElectionWaits:   func(f *cluster) { f.tells("waits for n1") },
	"can-be-forced":           func(f *cluster) { f.tells("waits for n1") },
	diagnosis.UnderRepair:     func(f *cluster) { f.tells("under repair since 2026-11-21 14:25:15 UTC (rewind)") },
	diagnosis.NoneWithinLimit: func(f *cluster) { f.demoted(); f.tells("no standby is current: n3") },
	diagnosis.StorageHangs: func(f *cluster) {
		f.tells("storage hangs: the primary waits for its disk; to do: repair the storage")
	},
	"standby-closed":         func(f *cluster) { f.tells("accepts no connections until a transaction has ended") },
	"standby-inconsistent":   func(f *cluster) { f.tells("is not consistent: it accepts no connections") },
	diagnosis.AgentStatus:    func(f *cluster) { f.tells("does not stream: n1 refuses; to do: look there") },
	"stopped":                (*cluster).stopped,
	"stopped-in-maintenance": func(f *cluster) { f.stopped(); f.State.Maintenance = true },
	"not-started":            func(f *cluster) { f.stopped(); f.CIB.Properties["stop-all-resources"] = "true" },
	"crashed": func(f *cluster) {
		f.Others["n1"], f.Local.Err, f.Control.State = leads("n3"), errSilent, datadir.StateInProduction
	},
	"just-started": func(f *cluster) {
		f.idle()
		f.report("n3", func(r *query.Report) { r.Started = f.Taken })
	},
	"nobody-to-stream-from": func(f *cluster) { f.idle(); f.demoted() },
	"receiver-hangs": func(f *cluster) {
		hours := time.Hour
		f.Others["n1"], f.Others["n3"].Report.Receiver.Silent = leads("n2"), &hours
	},
	"not-streaming": (*cluster).idle,
	"follows-another": func(f *cluster) {
		f.Others["n1"], f.Others["n3"].Report.Receiver.Host = leads("n2"), "198.51.100.10"
	},
	"catching-up": func(f *cluster) { f.Others["n1"].Report.Standbys[1].State = "catchup" },
	"silent": func(f *cluster) {
		f.Others["n1"], f.Others["n3"] = leads("n2"), survey.Answer{Err: os.ErrDeadlineExceeded}
	},
	"starting": func(f *cluster) {
		f.stopped()
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Pending = crm.Starting })
	},
	"silent-here": func(f *cluster) { f.Others["n1"], f.Local.Err, f.Processes.Postmaster = leads("n3"), errSilent, 7 },
	"not-known-yet": func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Role = crm.RoleStopped })
		f.CIB = crm.CIB{NodeNames: f.CIB.NodeNames, Properties: f.CIB.Properties}
	},
	"primary-by-hand": func(f *cluster) { f.Others["n3"] = leads() },
	"standby-by-hand": func(f *cluster) { f.Others["n1"] = follows() },
	"unknown-to-pacemaker": func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Role = crm.RoleStopped })
	},
	diagnosis.InstanceBlocked: func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Blocked = true })
	},
	diagnosis.InstanceFailed: func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Failed = true })
	},
	"unmanaged": func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Managed = false })
	},
	"under-way": func(f *cluster) {
		f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Pending = "Stopping" })
	},
	"restarted-after-crash": func(f *cluster) {
		f.write(`<nvpair id="status-3-master-pgsqld"`, `<nvpair id="x" name="fail-count-pgsqld#asyncmon_0" value="1"/>`)
	},
	"failed-too-often": func(f *cluster) {
		f.write(`<nvpair id="status-3-master-pgsqld"`,
			`<nvpair id="x" name="fail-count-pgsqld#start_0" value="INFINITY"/>`)
	},
	"not-asked":       func(f *cluster) { f.Others["n3"] = survey.Answer{Err: errSilent} },
	"no-right-to-see": func(f *cluster) { f.report("n3", func(r *query.Report) { r.UnprivilegedRole = "replicator" }) },
	"restart-pending": func(f *cluster) {
		f.report("n3", func(r *query.Report) { r.PendingRestart = []string{"port"} })
	},
	"target-replays": (*cluster).behind,
	"replay-paused":  func(f *cluster) { f.report("n3", func(r *query.Report) { r.ReplayPaused = true }) },
	"much-to-replay": (*cluster).behind,

	"no-score":     func(f *cluster) { f.scored("") },
	"score-banned": func(f *cluster) { f.scored("-INFINITY") },
	"score-held":   func(f *cluster) { f.scored("-2") },
	"score-not-ready": func(f *cluster) {
		f.scored("-1")
		behind := *f.Others["n1"].Report.Standbys[1].Flush - 100
		f.Others["n1"].Report.Standbys[1].Flush = &behind
	},
	"score-of-not-streaming": func(f *cluster) {
		f.scored("-1000")
		f.Others["n1"].Report.Standbys[1].State = "catchup"
	},
	"streams-from-standby": func(f *cluster) {
		f.scored("-1000")
		f.Others["n1"], f.Local.Report.Standbys = leads("n2"), leads("n3").Report.Standbys
	},
	"target-cascades": func(f *cluster) { f.cascade() },
	"upstream-unused": func(f *cluster) { f.attribute("n3", "upstream", "n2") },
	"score-outdated":  func(f *cluster) { f.scored("-1000") },
	"score":           func(f *cluster) { f.scored("-1000"); f.idle() },

	"primary-not-running":  (*cluster).demoted,
	"target-not-streaming": (*cluster).idle,
	"target-lags": func(f *cluster) {
		f.Others["n1"] = survey.Answer{Err: errSilent}
		f.Node, f.Local = "n3", follows()
	},
	"target-without-score": func(f *cluster) { f.scored("0") },

	"archiving-stuck": func(f *cluster) {
		f.report("n1", func(r *query.Report) {
			r.Backlog = maybe.Answered(query.Backlog{Files: 3, Since: time.Minute})
		})
	},
	diagnosis.ArchivingFails: func(f *cluster) {
		f.report("n1", func(r *query.Report) {
			r.Backlog = maybe.Answered(query.Backlog{Files: 3, Since: time.Hour, Fails: true})
		})
	},
	"unarchived-not-kept": func(f *cluster) {
		f.report("n1", func(r *query.Report) {
			r.Backlog = maybe.Answered(query.Backlog{Files: 9, Fails: true, Oldest: "000000020000000000000017"})
		})
	},
	diagnosis.UnarchivedNotOnTarget: func(f *cluster) {
		f.report("n1", func(r *query.Report) {
			r.Backlog = maybe.Answered(query.Backlog{Fails: true, Library: true, Oldest: "000000020000000000000017"})
		})
	},
	"archive-gap": func(f *cluster) {
		f.CIB.Properties["pgsqlms.archive-gap-2-pgsqld"] = "000000010000000000000017 00000002000000000000001A"
	},
	"streamed-archive-only": (*cluster).onlyStreamsToBarman,
	"streamed-archive-gap": func(f *cluster) {
		f.onlyStreamsToBarman()
		f.CIB.Properties[crm.PropertyName("pgsqld")] = "serial=1 timeline=4 node=n1 from=1@0/1742110 sync=n1:1:n2,n3"
	},
	"receiver-silent":    func(f *cluster) { f.waits("n1", query.Waits{Silent: []query.WALSender{{PID: 7}}}) },
	"restore-slow":       func(f *cluster) { f.waits(f.Node, query.Waits{RestoreTime: maybe.Answered(time.Hour)}) },
	"query-holds-replay": func(f *cluster) { f.waits("n3", query.Waits{Queries: []query.Session{{PID: 7}}}) },

	"node-name-unknown": func(f *cluster) { f.NodeErr = errSilent },
	"cib-unknown":       func(f *cluster) { f.LiveCIBErr = errSilent },
	"corosync-unknown":  func(f *cluster) { f.Corosync = maybe.Failed[crm.Quorum](errSilent) },
	"diverged-unknown":  func(f *cluster) { f.DivergedErr = errSilent },
	"synchronous-unknown": func(f *cluster) {
		f.report("n1", func(r *query.Report) { r.SynchronousStandbyNames = "ANY (" })
	},
	"votes-unknown":      func(f *cluster) { f.Votes = maybe.Failed[map[string]string](errSilent) },
	"next-start-unknown": func(f *cluster) { f.Next = maybe.Failed[map[string]pg.NextStart](errSilent) },
	"backlog-unknown": func(f *cluster) {
		f.report("n1", func(r *query.Report) { r.Backlog = maybe.Failed[query.Backlog](errSilent) })
	},
	"waits-unknown": func(f *cluster) { f.waits("n3", query.Waits{RestoreTime: maybe.Failed[time.Duration](errSilent)}) },

	"remote-node": func(f *cluster) {
		f.State.Nodes = append(f.State.Nodes, crm.Node{Name: "far", Online: true, Remote: true})
	},
	"follower-not-installed": func(f *cluster) {
		f.write("</status>", `<node_state uname="n3"><lrm><lrm_resources><lrm_resource id="pgsql-vip">
			<lrm_rsc_op operation="monitor" interval="0" rc-code="5" op-status="7"/></lrm_resource></lrm_resources></lrm></node_state>`)
	},
	"follower-failed": func(f *cluster) { f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Failed = true }) },
	"follower-away":   func(f *cluster) { f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Node = "n3" }) },
	"follower-apart": func(f *cluster) {
		f.CIB.Colocations[0].Score = 10
		f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Node = "n3" })
	},
	"follower-under-way": func(f *cluster) {
		f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Pending = "Stopping" })
	},
	"follower-unmanaged": func(f *cluster) { f.instance("pgsql-vip", "", func(i *crm.Instance) { i.Managed = false }) },

	"failed-actions": func(f *cluster) {
		f.State.Failures = []crm.Failure{{Node: "n3", Operation: "pgsqld_start_0", Task: "start"}}
	},
	diagnosis.RecordOfOtherNodes: func(f *cluster) {
		f.demoted()
		f.CIB.Properties[crm.PropertyName("pgsqld")] = "serial=1 timeline=2 node=a from=1@0/1742110 sync=a:1:b,c"
	},
	"rejoin-unfinished": func(f *cluster) {
		f.stopped()
		f.CIB.Locations = []crm.Location{{ID: crm.RejoinID("pgsqld-clone", "n3"), Resource: "pgsqld-clone", Node: "n3",
			Score: -crm.Infinity}}
	},
	"not-joined": func(f *cluster) {
		f.stopped()
		f.CIB.Locations = []crm.Location{{ID: "pgsqlms-join-pgsqld-clone-on-n3", Resource: "pgsqld-clone", Node: "n3",
			Score: -crm.Infinity}}
	},
	"no-record":         func(f *cluster) { delete(f.CIB.Properties, crm.PropertyName("pgsqld")) },
	"record-unreadable": func(f *cluster) { f.CIB.Properties[crm.PropertyName("pgsqld")] = "?" },
	"primary-alone": func(f *cluster) {
		f.CIB.Properties[crm.PropertyName(
			"pgsqld")] = "serial=1 timeline=2 node=n1 from=1@0/1742110 sync=n1:1:n1 alone=1798007520"
	},
	"promotion-unfinished": func(f *cluster) {
		f.CIB.Properties[crm.PropertyName("pgsqld")] += " next=n3:1:n1,n2:2@0/1742228,1@0/1742110"
	},

	"constraint":      func(f *cluster) { f.keepsOff("pgsqld-clone", -crm.Infinity) },
	"mild-constraint": func(f *cluster) { f.keepsOff("pgsqld-clone", -10) },
	diagnosis.DrawsPrimary: func(f *cluster) {
		f.CIB.Locations = []crm.Location{{ID: "x", Resource: "pgsql-vip", Node: "n3", Score: crm.Infinity}}
	},
	"unlogged-will-be-emptied":  func(f *cluster) { f.Unlogged = maybe.Answered(unlogged.List{Count: 1}) },
	"logical-slot-will-be-lost": func(f *cluster) { f.hasSlots("n1", query.Slot{Name: "cdc", Logical: true}) },
	diagnosis.SlotLeftBehind:    func(f *cluster) { f.hasSlots("n3", query.Slot{Name: "cdc", Logical: true}) },
	"logical-slot-unprotected":  func(f *cluster) { f.hasSlots("n1", query.Slot{Name: "cdc", Logical: true}) },
	"logical-failover-unused":   func(f *cluster) { f.Resource.Params["logical_failover"] = "true" },
	"slots-refused":             func(f *cluster) { f.Resource.Params["slots"] = "true" },
	diagnosis.CommitLowered:     func(f *cluster) { f.CIB.Properties[crm.PropertyName("pgsqld")] += " lowered=off" },
	"logical-slot-at-risk": func(f *cluster) {
		f.runs("17.2")
		f.hasSlots("n1", query.Slot{Name: "cdc", Logical: true})
	},
	"slot-invalidated": func(f *cluster) {
		f.hasSlots("n1", query.Slot{Name: "barman", Status: query.SlotLost})
	},
	diagnosis.ListFixed: func(f *cluster) {
		f.Resource.Params["sync"], f.Resource.Params["start_opts"] = "strict", "-c synchronous_standby_names=n1"
	},
	diagnosis.BadSyncStandbys: func(f *cluster) {
		f.Resource.Params["sync"], f.Resource.Params["sync_standbys"] = "strict", "ANY two"
	},
	"never-primary":          func(f *cluster) { f.attribute("n3", "apply-delay", "1h0m0s") },
	"awaits-delay":           (*cluster).awaitsDelay,
	"delay-on-primary":       func(f *cluster) { f.report("n1", func(r *query.Report) { r.ApplyDelay = time.Hour }) },
	"wrong-node-attribute":   func(f *cluster) { f.attribute("n3", "nosync", "ture") },
	"unknown-node-attribute": func(f *cluster) { f.attribute("n3", "priorty", "1") },
	"no-successor":           func(f *cluster) { f.neverPrimary("n2"); f.onlyVotes("n3") },
	"too-few-may-confirm": func(f *cluster) {
		f.attribute("n3", "nosync", "true")
		f.Resource.Params["sync"], f.Resource.Params["sync_standbys"] = "strict", "ANY 2 (*)"
	},
	"unfit-standby-listed": func(f *cluster) { f.attribute("n3", "nosync", "true"); f.lists("ANY 1 (n1, n2, n3)") },
	"no-instance-here":     (*cluster).onVoter,
	"instances-unasked":    (*cluster).onVoter,
	"voter-undeclared": func(f *cluster) {
		f.stopped()
		f.CIB.Properties["symmetric-cluster"], f.Resource.Params["sync"] = "false", "strict"
	},
	"guard-off": func(f *cluster) { f.Resource.Params["sync_guard"] = "false" },
}

// behind gives n3 received WAL that it has not replayed.
func (f *cluster) behind() {
	received, replayed := end+1<<30, wal.LSN(1)
	f.Others["n1"].Report.Standbys[1].Flush, f.Others["n1"].Report.Standbys[1].Replay = &received, &replayed
}

func (f *cluster) onlyStreamsToBarman() {
	f.report("n1", func(r *query.Report) {
		r.Backlog = maybe.Answered(query.Backlog{Off: true})
		r.Standbys = append(r.Standbys, query.StandbyReport{
			ApplicationName: "barman_receive_wal", State: "streaming",
		})
	})
}

func (f *cluster) waits(node string, w query.Waits) {
	f.Waits = map[string]maybe.Result[query.Waits]{node: maybe.Answered(w)}
}

func (f *cluster) keepsOff(resource string, score int) {
	f.CIB.Locations = []crm.Location{{ID: "x", Resource: resource, Node: "n3", Score: score}}
}

// A rejoin refuses without a primary, and there is none until the diverged node has voted.
func TestADivergedNodeIsStartedForAnElectionThatWaits(t *testing.T) {
	f := healthy(t)
	advice := func() string {
		found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == diagnosis.Diverged })
		require.Len(t, found, 1)
		return found[0].ToDo
	}
	f.stopped()
	f.tells("diverged: left timeline 2")
	f.write(`<nvpair id="status-2-master-pgsqld"`, `<nvpair id="y" name="pgsqld-status" value="waits for n3"/>`)
	assert.Equal(t, "pgsqlms rejoin, on n3", advice(), "there is a primary")
	f.demoted()
	assert.Equal(t,
		"if the election waits for n3, have it started to vote: crm_resource --cleanup -r pgsqld --node n3; "+
			"when there is a primary: pgsqlms rejoin, on n3", advice())
}

func TestArchiveCommandCompletesAStreamedArchive(t *testing.T) {
	f := healthy(t)
	examples["streamed-archive-gap"](f)
	assert.Contains(t, f.shownCodes(), diagnosis.Code("streamed-archive-gap"))
	f.report("n1", func(r *query.Report) { r.Backlog = maybe.Answered(query.Backlog{}) })
	assert.Empty(t, f.shownCodes())
}

func TestTheAdviceForAWaitForAClosedStandby(t *testing.T) {
	f := healthy(t)
	f.tells("waits for n3; no WAL can be fetched from a standby that accepts no connections and may not be the " +
		"primary: n3")
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == diagnosis.ElectionWaits })
	require.Len(t, found, 1)
	assert.Contains(t, found[0].ToDo, "set its recovery_min_apply_delay to 0 and reload, or remove its ban")
}

// A node rejects a typing mistake too, which nobody should repeat there.
func TestTheAdviceForARejectedChangeBeginsWithThePrimary(t *testing.T) {
	f := healthy(t)
	lacks := []follow.Problem{{Cause: follow.Rejected, What: "the setting work_mem", Why: "invalid value"}}
	f.Readiness.Published = maybe.Answered(map[string]nodereport.SelfTest{"n3": {Unfollowed: lacks}})
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == diagnosis.NotFollowed })
	require.Len(t, found, 1)
	assert.Regexp(t, "^if the change is a mistake, correct it on the primary", found[0].ToDo)
}

// While Pacemaker starts the instance here, it is no problem that nobody listens yet.
func TestInstanceBeingStarted(t *testing.T) {
	for name, c := range map[string]struct {
		processes pg.Processes
		control   datadir.State
	}{
		"no process yet":     {pg.Processes{}, datadir.StateShutDownRecovery},
		"after a crash":      {pg.Processes{}, datadir.StateInProduction},
		"a postmaster is up": {pg.Processes{Postmaster: 7}, ""},
	} {
		problems := func(pending string) []diagnosis.Case {
			f := healthy(t)
			f.Others["n1"], f.Local.Err, f.Processes, f.Control.State = leads("n3"), syscall.ECONNREFUSED,
				c.processes, c.control
			f.instance("pgsqld", "n2", func(i *crm.Instance) { i.Role, i.Pending = crm.RoleStopped, pending })
			return diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
				return one.Level == diagnosis.LevelError && one.Shown&diagnosis.InStatus != 0
			})
		}
		assert.Empty(t, problems(crm.Starting), name)
		assert.NotEmpty(t, problems(""), name)
	}
}

// Each condition has a code of its own, and is found where it is so, and not where all is well. What is found says what
// it is, and what is a problem says what to do, in lines as docs/dev/message-style.md wants them.
func TestEachCondition(t *testing.T) {
	inOrder, _ := switchover.Diagnose(healthy(t).Survey, "")
	codes := map[diagnosis.Code]bool{}
	own := check.Conditions(nil)
	for before, conditions := range new(switchover.Move).Conditions() {
		own[before] = append(own[before], conditions...)
	}
	for _, c := range slices.Concat(own.WithShared()...) {
		require.NotEmpty(t, c.Code)
		require.False(t, codes[c.Code], "two conditions have the code %s", c.Code)
		codes[c.Code] = true
		require.True(t, (c.Find == nil) != (c.OfNode == nil), c.Code)
		example := examples[c.Code]
		if c.Level == "" { // of a check, or it says only that all is well
			require.Nil(t, example, c.Code)
			continue
		}
		if !assert.NotNil(t, example, "condition %s has no example here", c.Code) {
			continue
		}
		is := func(one diagnosis.Case) bool { return one.Code == c.Code }
		assert.Empty(t, slices.DeleteFunc(inOrder.Select(is), func(one diagnosis.Case) bool { return one.Shown == 0 }),
			"%s, and all is well", c.Code)
		f := healthy(t)
		example(f)
		judged, _ := switchover.Diagnose(f.Survey, f.target)
		if f.Checkups != nil {
			judged = check.Diagnose(f.Facts)
		}
		found := judged.Select(is)
		if !assert.NotEmpty(t, found, c.Code) {
			continue
		}
		for _, one := range found {
			assert.NotEmpty(t, one.Found, c.Code)
			assert.NotContains(t, one.Found, "%!", c.Code)
			assert.False(t, strings.HasSuffix(one.Found, ".") || strings.HasSuffix(one.Found, " else"), one.Found)
			assert.True(t, one.Level != diagnosis.LevelError || one.ToDo != "", "%s: what to do about %q",
				c.Code, one.Found)
			assert.Equal(t, one.About, one.Node, c.Code)
		}
	}
	for c := range examples {
		require.True(t, codes[c], "there is no condition %s", c)
	}
}

// Whoever looks for one of the settings in which the nodes differ finds it by its code.
func TestEachDifferenceHasItsCode(t *testing.T) {
	has := func(value string) survey.Checkup {
		c := survey.Checkup{Settings: map[string]string{}}
		for _, one := range check.SharedSettings {
			c.Settings[one.Name] = value
		}
		c.Settings["archive_mode"] = map[string]string{"1": "off", "2": "on"}[value]
		return c
	}
	f := healthy(t)
	f.Checkups = map[string]survey.Checkup{"n2": has("1"), "n3": has("2")}
	codes := map[diagnosis.Code]bool{}
	for _, one := range check.Diagnose(f.Facts).Found {
		if one.Check == diagnosis.NodesCheck && one.Level != diagnosis.LevelOK {
			assert.False(t, codes[one.Code], one.Found)
			codes[one.Code] = true
		}
	}
	assert.Len(t, codes, len(check.SharedSettings))
}

func TestAPrimaryThatWasAloneIsToBeBroughtBack(t *testing.T) {
	f := healthy(t)
	examples["primary-alone"](f)
	f.demoted()
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == "primary-alone" })
	require.Len(t, found, 1)
	assert.Contains(t, found[0].ToDo, "bring n1 back")
}

func TestAStandbyThatCatchesUpNeedsOnlyTime(t *testing.T) {
	only := func(f *cluster, code diagnosis.Code) diagnosis.Case {
		found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == code })
		require.Len(t, found, 1)
		return found[0]
	}
	f := healthy(t)
	f.report("n1", func(r *query.Report) {
		r.SynchronousStandbyNames = "ANY 1 (n2)"
		r.Standbys[0].State, r.Standbys[0].SyncState, r.Standbys[1].SyncState = "catchup", "potential", "async"
	})
	hang := only(f, diagnosis.CommitsHang)
	assert.Equal(t, "commits hang: they wait for 1 of n2, and 1 of these are connected, but n2 must catch up first",
		hang.Found)
	assert.Contains(t, hang.ToDo, "wait for n2 to catch up")

	examples["primary-alone"](f)
	assert.Equal(t, "wait for n2 to catch up", only(f, "primary-alone").ToDo)
}

// The other nodes know of an interrupted repair by its constraint alone: the node's status is gone after a reboot.
func TestABanOfARepairIsAProblem(t *testing.T) {
	f := healthy(t)
	examples["rejoin-unfinished"](f)
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
		return one.Level == diagnosis.LevelError && one.Shown&diagnosis.InStatus != 0
	})
	require.Len(t, found, 1)
	assert.Equal(t, "n3", found[0].Node)
	assert.Contains(t, found[0].ToDo, "pgsqlms rejoin, on n3")
}

func TestAConditionWithoutAPlaceIsNotLeftOut(t *testing.T) {
	assert.Panics(t, func() { diagnosis.New(healthy(t).Survey).Evaluate(diagnosis.Own{"misspelled": {{Code: "own"}}}) })
}

func TestANodeThatOnlyVotesNeedsNoAgent(t *testing.T) {
	f := healthy(t)
	examples["follower-not-installed"](f)
	assert.Contains(t, f.shown(), diagnosis.Code("follower-not-installed"))
	f.neverPrimary("n3")
	assert.NotContains(t, f.shown(), diagnosis.Code("follower-not-installed"))
	f.onlyVotes("n3")
	assert.NotContains(t, f.shown(), diagnosis.Code("follower-not-installed"))
}

func TestOnlyALostSlotThatNobodyRecreatesIsAProblem(t *testing.T) {
	for name, c := range map[string]struct {
		node string
		slot query.Slot
		want bool
	}{
		"a logical slot":      {"n1", query.Slot{Name: "cdc", Logical: true}, true},
		"a slot on a standby": {"n3", query.Slot{Name: "barman"}, true},
		"the agent's slot":    {"n1", query.Slot{Name: query.MemberSlot("n3")}, false},
		"a synchronized copy": {"n3", query.Slot{Name: "cdc", Logical: true, Synced: true}, false},
	} {
		f := healthy(t)
		c.slot.Status = query.SlotLost
		f.hasSlots(c.node, c.slot)
		_, shown := f.shownCodes()["slot-invalidated"]
		assert.Equal(t, c.want, shown, name)
	}
}
