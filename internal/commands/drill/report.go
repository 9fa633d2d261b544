package drill

import (
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// Setup describes the cluster for a reader who does not know it.
type Setup struct {
	Cluster     string   `json:"cluster"`
	Nodes       []string `json:"nodes"`
	Version     string   `json:"version"` // of pgsqlms
	PostgreSQL  string   `json:"postgresql_version"`
	Pacemaker   string   `json:"pacemaker_version"`
	Replication string   `json:"replication"`
	Fencing     []string `json:"fencing"` // the fence devices with their agents, the lease, and the watchdog
}

func setupOf(d *diagnosis.Diagnosis, version string) Setup {
	s := Setup{
		Cluster: d.CIB.Properties["cluster-name"], Nodes: d.NodeNames(), Version: version, Pacemaker: d.State.Version,
		PostgreSQL: d.Local.Report.Version, Replication: "asynchronous", Fencing: []string{},
	}
	if d.Record.Synchronous() && len(d.Record.Sync) > 0 {
		s.Replication = "synchronous: to acknowledge a commit, " + d.Record.Sync[0].String()
	}
	if d.Sync() == metadata.SyncPrefer {
		s.Replication += "; if no standby is left, commits continue without one"
	}
	for _, device := range d.CIB.FenceDevices {
		s.Fencing = append(s.Fencing, device.Name+" ("+device.Agent+")")
	}
	if d.ExpectsLease(d.Primary) {
		s.Fencing = append(s.Fencing, "the primary's lease ("+d.CIB.LeaseDevice()+")")
	}
	if slices.ContainsFunc(s.Nodes, d.WatchdogFences) {
		s.Fencing = append(s.Fencing, "SBD with a watchdog")
	}
	return s
}

// method explains the report's table.
const method = `## Method

The cluster has one primary database server, which takes the writes, and standbys that keep a copy of its data. During
the drill, a client wrote a numbered row every %d ms at %s, and noted each row that the database acknowledged as saved.
After each step, it read the rows back from the primary.

%s- **Write gap:** the longest time without an acknowledged row. This is the observed recovery time (RTO).
- **Lost rows:** rows that were acknowledged, and missing afterwards. This is the observed data loss (RPO).
- **All stream after:** the time until every standby received the primary's changes again.
- **With default settings:** the write gap of the last of five further connections, which had a query under way, and no
  timeouts.

A step has passed if the client could write again, no acknowledged row was lost, and all standbys returned without an
administrator. A dash stands for a figure that was not measured.%s

## Not covered

This drill has not tested %sbackups, your own applications, a power loss, a cut network, or the loss of several
nodes at once. A reset tests the fencing of one node only.
`

// describeSteps explains the kinds of steps that were played, and lists the others.
func (v *View) describeSteps() (played, leftOut string) {
	reset := "the fence device reset the primary's machine without a shutdown, and a standby took its place. The " +
		"drill asked for that, so the write gap lacks the time that the cluster needs to notice a failed machine."
	if v.ByWatchdog {
		reset = "the watchdog reset the primary's machine without a shutdown, and a standby took its place."
	}
	if slices.ContainsFunc(v.Steps, func(r Result) bool { return r.WaitedFor == forLease }) {
		reset += " The cluster waited only until that primary's lease, its permission to serve clients, had run out."
	}
	meanings := map[Kind]string{
		Crash:      "**Crash:** the primary's database processes were killed without warning.",
		Switchover: "**Switchover:** a standby took the primary's place in a planned way, as for maintenance.",
		Reset:      "**Reset:** in a reset that has passed, " + reset,
	}
	for _, kind := range allKinds {
		if slices.ContainsFunc(v.Steps, func(r Result) bool { return r.Kind == kind }) {
			played += "- " + meanings[kind] + "\n"
		} else {
			leftOut += "a " + string(kind) + ", "
		}
	}
	return played, leftOut
}

// markdown returns the report.
func (v *View) markdown() string {
	var b strings.Builder
	row := func(fields ...string) {
		for _, field := range fields {
			b.WriteString("| " + escape(field) + " ")
		}
		b.WriteString("|\n")
	}
	fmt.Fprintf(&b, "# PostgreSQL failover drill\n\n**Result: %s.**\n\n", escape(v.verdict()))
	b.WriteString("| Step | Result | Write gap | Lost rows | All stream after | Primary afterwards | Began | " +
		"With default settings |\n")
	b.WriteString("|---|---|--:|--:|--:|---|---|--:|\n")
	for _, r := range v.Steps {
		row(append(r.fields(), console.Time(r.Began), seconds(r.DefaultGapSeconds))...)
	}
	b.WriteString("\n## The cluster\n\n| | |\n|---|---|\n")
	row("Cluster and resource", strings.TrimPrefix(v.Setup.Cluster+", "+v.Resource, ", "))
	row("Nodes", console.OrNone(v.Setup.Nodes))
	row("Replication", v.Setup.Replication)
	row("Fencing", console.OrNone(v.Setup.Fencing))
	row("Versions", fmt.Sprintf("pgsqlms %s, PostgreSQL %s, Pacemaker %s", v.Setup.Version, v.Setup.PostgreSQL,
		v.Setup.Pacemaker))
	row("Drill", fmt.Sprintf("began on %s at %s, and took %.0f s", v.AskedOn, console.Time(v.Taken), v.Seconds))
	row("Primary", fmt.Sprintf("%s before, %s afterwards", v.From, console.OrUnknown(v.Primary, true)))
	for _, f := range v.Checks {
		if f.Level != diagnosis.LevelOK {
			row("Warning before the drill", f.Sentence())
		}
	}
	played, leftOut := v.describeSteps()
	first := ""
	if v.From != v.AskedOn {
		first = " In the first switchover, the client had no login yet, so its write gap comes from queries of both " +
			"servers."
	}
	fmt.Fprintf(&b, "\n"+method, rowInterval.Milliseconds(), escape(console.And(v.Hosts)), played, first, leftOut)
	return b.String()
}

// escape keeps text from the cluster from being read as Markdown or HTML.
func escape(text string) string {
	var b strings.Builder
	for _, c := range console.Clean(text) {
		if strings.ContainsRune("\\`*[]<|", c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}
