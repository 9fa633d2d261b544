package assess

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// diagnose diagnoses a survey for a rejoin of this node. It also finds what prevents the rejoin, and plans how the new
// data would be made.
func diagnose(f Facts, w Options) (*diagnosis.Diagnosis, Rejoin) {
	j := checker{Facts: &f, Rejoin: &Rejoin{options: w}, diverged: cmp.Or(f.Upstream.Divergence, f.Asked.Divergence)}
	j.streaming, j.doubt = f.Streams()
	d := diagnosis.New(f.Survey)
	d.Evaluate(diagnosis.Own{"wrong-parameter": j.conditions()})
	return d, *j.Rejoin
}

// rejoinLeft is the code of a constraint that an earlier rejoin has left behind.
const rejoinLeft diagnosis.Code = "rejoin-left"

// conditions concern the primary from which new data would come, and this node's instance and data.
func (j *checker) conditions() []diagnosis.Condition {
	return []diagnosis.Condition{
		{Code: rejoinLeft, Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRejoin((*checker).leftoverConstraint)},
		{Code: "source", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRejoin((*checker).source)},
		{Code: "instance", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRejoin((*checker).instance)},
		{Code: "data", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRejoin((*checker).readable)},

		{Code: "nothing-to-repair", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRepair((*checker).nothingToRepair)},
		{Code: "repair", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRepair((*checker).repair)},
		{Code: "left-over", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRepair((*checker).leftovers)},
		{Code: "new-data", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRepair((*checker).newData)},
		{Code: "files-to-copy", Blocks: diagnosis.ShownBeforeRejoin, Find: j.ofRepair((*checker).files)},
	}
}

// checker is a Collector that also has a rejoin's facts, and the plan that it builds.
type checker struct {
	diagnosis.Collector
	*Facts
	*Rejoin

	diverged  *remote.Divergence
	streaming bool   // the instance streams from the primary
	doubt     string // what could not be checked about that, or why it is not believed
}

// ofRejoin turns a check into the function of a condition. A finding at LevelError prevents the rejoin.
func (j *checker) ofRejoin(look func(*checker)) func(*diagnosis.Diagnosis) []diagnosis.Case {
	return func(d *diagnosis.Diagnosis) []diagnosis.Case {
		j := *j
		j.Collector = diagnosis.Collector{Diagnosis: d}
		look(&j)
		for n := range j.Cases {
			if j.Cases[n].Level == diagnosis.LevelError {
				j.Cases[n].Blocks = diagnosis.BlocksRejoin
			}
		}
		return j.Cases
	}
}

// ofRepair is like ofRejoin, but the check runs only while nothing prevents the rejoin and there is something to
// repair.
func (j *checker) ofRepair(look func(*checker)) func(*diagnosis.Diagnosis) []diagnosis.Case {
	return func(d *diagnosis.Diagnosis) []diagnosis.Case {
		refuses := func(one diagnosis.Case) bool { return one.Level != diagnosis.LevelOK && one.StopsRejoin(d.Node) }
		if j.Nothing || slices.ContainsFunc(d.Found, refuses) {
			return nil
		}
		return j.ofRejoin(look)(d)
	}
}

// nothingToRepair recognizes a standby that streams and needs no repair, unless a new copy was requested.
func (j *checker) nothingToRepair() {
	if j.Nothing = j.streaming && !j.options.Clone && !j.Has(rejoinLeft); !j.Nothing {
		return
	}
	j.Verify("streaming-unseen", j.doubt == "", diagnosis.Finding{
		Check: "standby", Level: diagnosis.LevelUnknown, Node: j.Node,
		Found:    cmp.Or(j.doubt, "streams from "+j.Source),
		Expected: "a row of it in pg_stat_replication there",
		ToDo:     "pgsqlms status, on " + j.Source,
	})
	if j.DataDirState.Unfinished {
		j.Warn("work-left-over", "directory", "", "left over: "+j.DataDirState.Work,
			"no such directory: the agent does not start PostgreSQL while it is there",
			"rm -r "+shell.Word(j.DataDirState.Work))
	}
}

// newData checks the requirements for making new data, and for replacing the old data with them.
func (j *checker) newData() {
	if j.Way != BySweep {
		j.tools()
		j.commits()
		j.room()
		j.copies()
		j.estimate()
	}
}

// must adds a finding that prevents the rejoin unless ok is true.
func (j *checker) must(c diagnosis.Code, check string, ok bool, found, expected, todo string) {
	j.Verify(c, ok, diagnosis.Finding{
		Check: check, Level: diagnosis.LevelError,
		Found:    found,
		Expected: expected,
		ToDo:     todo,
	})
}

// leftoverConstraint looks for the constraint of a rejoin that was killed.
func (j *checker) leftoverConstraint() {
	for _, l := range j.CIB.LocationsOf(j.Resource) {
		if j.StateErr == nil && l.ID == crm.RejoinID(j.Resource.Clone, j.Node) {
			j.Warn(rejoinLeft, "constraints", "", l.ID+" "+diagnosis.ConstraintText(l),
				"no constraint of an earlier rejoin, which was killed or still runs",
				"this command removes it at its end; by hand: "+diagnosis.Deletion(l.ID))
		}
	}
}

// source checks the primary from which the data come.
func (j *checker) source() {
	primary, who := SourceNode(&j.Survey), WhoIsPromoted(j.Diagnosis)
	j.must("no-source", "primary", primary != "", "promoted: "+who, "one primary that is up, promoted by the cluster",
		"pgsqlms status")
	if j.Source == "" {
		return
	}
	if j.Source == j.Node {
		j.Fail("source-is-here", "primary", "", "it is this node", "another one",
			"pgsqlms switchover, if another node is to be the primary")
		return
	}
	found := answered(j.FromErr)
	if j.FromErr == nil {
		found = fmt.Sprintf("%s accepts replication from this node", j.Source)
	}
	if errors.Is(j.FromErr, newdata.ErrConfigurationGone) {
		dir := j.DataDirState.DataDir
		j.Fail("configuration-gone", "configuration", "", found,
			"postgresql.conf with primary_conninfo, which says how to reach "+j.Source,
			"put postgresql.conf, postgresql.auto.conf, pg_hba.conf and pg_ident.conf of this node, or "+j.Source+
				"'s with this node's name in primary_conninfo, into "+dir+" as "+j.Instance.User.Name+
				", and run it again")
		return
	}
	j.must("source-refuses", "connection", j.FromErr == nil, found, "a connection for replication to "+j.Source+
		", as primary_conninfo of this node has it",
		"pgsqlms check; pg_hba.conf on "+j.Source)
	if j.FromErr != nil {
		return
	}
	s := j.Upstream
	if record := j.Record; j.HasRecord() {
		j.must("source-off-record", "record", j.RecordErr == nil && record.HasHistory(s.History),
			fmt.Sprintf("%s writes timeline %d; the cluster's record is of timeline %d", j.Source, s.End.Timeline,
				record.History.Timeline),
			"the primary that the cluster promoted: no data are discarded for one that was promoted by hand",
			"pgsqlms status; pgsqlms history")
	}
	j.must("version-differs", "version", j.ProgramsErr == nil && j.Programs == s.Major &&
		(j.DataErr != nil || j.Data == s.Major), versionsText(j.Facts),
		"one major version", "install the primary's version here, and set bindir")
	j.must("tools-missing", "programs", j.ToolsErr == nil, "pg_rewind and pg_basebackup: "+answered(j.ToolsErr),
		"both in "+j.Instance.BinDir, "install PostgreSQL's client package")
}

// WhoIsPromoted names the promoted node and, if it cannot supply data, the reason.
func WhoIsPromoted(d *diagnosis.Diagnosis) string {
	promoted := d.State.Promoted(d.Resource.Name)
	if len(promoted) == 0 && d.Site.Host != "" {
		return "the other site, at " + d.Site.Host
	}
	if len(promoted) != 1 {
		return console.OrNone(promoted)
	}
	if why := d.WhyUnfit(promoted[0]); why != "" {
		return why
	}
	if d.PromotedNode() == "" {
		return promoted[0] + ", whose promotion failed"
	}
	return promoted[0]
}

// commits refuses to stop a standby if too few would be left to confirm the primary's commits: a copy takes hours.
func (j *checker) commits() {
	const check = "synchronous"
	if !j.streaming {
		return
	}
	there := j.Others[j.Source]
	if _, asked := j.Others[j.Source]; !asked || !there.OK() {
		there = j.ByAddress
	}
	row := survey.RowOf(&there.Report, j.Node)
	if there.OK() && !there.Report.InRecovery && row == nil { // a cascading standby acknowledges no commits
		return
	}
	if !there.OK() || row == nil || row.State == "" { // the state is hidden without the privilege to see it
		level := diagnosis.LevelWarning
		if j.RecordErr == nil && j.Record.WaitsFor(j.Node) {
			level = diagnosis.LevelError
		}
		j.Add("commits-unknown", diagnosis.Finding{
			Check: check, Level: level,
			Found:    j.Source + " does not say whether commits wait for this node",
			Expected: "enough other standbys to wait for: without them, commits hang until this node streams again",
			ToDo:     "pgsqlms status, on " + j.Source,
		})
		return
	}
	waitedFor, left := synchronousStandbys(there.Report, j.Node)
	rule, err := election.RuleFor(there.Report.SynchronousStandbyNames, j.Source, j.NodeNames(), waitedFor)
	// Nothing is checked if PostgreSQL would reject the setting, or if this node does not count.
	if err == nil && len(left) < len(waitedFor) {
		j.must("commits-wait-for-node", check, len(left) >= rule.Need,
			fmt.Sprintf("commits wait for %d of %s; without %s these are left: %s", rule.Need,
				strings.Join(rule.Of, ", "), j.Node, console.OrNone(left)),
			"enough standbys: without them, commits hang until this node streams again",
			"bring another standby back, or let the primary wait for fewer meanwhile (synchronous_standby_names, "+
				"then reload)")
	}
}

// synchronousStandbys returns the streaming standbys that can acknowledge a primary's commits, with and without node.
func synchronousStandbys(primary query.Report, node string) (all, others []string) {
	for _, one := range primary.Standbys {
		if one.State != "streaming" || one.SyncState == "async" {
			continue
		}
		all = append(all, one.ApplicationName)
		if !strings.EqualFold(one.ApplicationName, node) {
			others = append(others, one.ApplicationName)
		}
	}
	return all, others
}

func versionsText(f *Facts) string {
	data := fmt.Sprint(f.Data)
	if f.DataErr != nil {
		data = "?"
	}
	return fmt.Sprintf("programs %d, data %s, primary %d", f.Programs, data, f.Upstream.Major)
}

// instance checks that this node's instance may be rejoined.
func (j *checker) instance() {
	const check = "instance"
	switch {
	case errors.Is(j.Local.Err, survey.ErrNotAsked):
		j.Fail("instance-unasked", check, "", "not asked: "+console.FirstLine(j.Local.Err),
			"an answer of PostgreSQL on this node", "pgsqlms status")
	case j.Local.OK():
		j.must("instance-is-primary", check, j.Local.Report.InRecovery,
			"PostgreSQL runs here as a "+map[bool]string{true: "standby", false: "primary"}[j.Local.Report.InRecovery],
			"a standby, or a stopped instance: a primary is never rejoined",
			"pgsqlms status")
		if j.FromErr == nil && j.Source != j.Node && j.Source != "" {
			j.system(j.Local.Report.System)
		}
	case j.ProcessesErr != nil:
		j.Fail("processes-unlisted", check, "", console.FirstLine(j.ProcessesErr),
			"to know whether PostgreSQL runs here", "check the processes")
	case j.Processes.Running():
		placed, runs := j.State.On(j.Resource.Name, j.Node)
		ours := runs && placed.Role != crm.RoleStopped && placed.Role != crm.RolePromoted
		j.must("instance-silent", check, ours,
			fmt.Sprintf("PostgreSQL runs here and does not answer (postmaster %d, orphans %v)", j.Processes.Postmaster,
				j.Processes.Orphans),
			"a standby that Pacemaker can stop, or a stopped instance", "pgsqlms status")
	case j.DiskErr == nil && j.FromErr == nil && j.Source != j.Node && j.Source != "":
		j.system(j.Disk.SystemIdentifier)
	}
}

// readable refuses data that cannot be read just now, since it is unknown whether they are intact, and whose they are.
// Only the contents of the files can show that they are damaged.
func (j *checker) readable() {
	if d := j.DataDirState; d.Contested != "" {
		j.Fail("data-contested", "data", "",
			"whole data are in "+d.Contested+", where a rejoin that was killed has left them, and "+d.DataDir+
				" has none and is not empty", "the data in their place, or no such directory",
			"move "+d.DataDir+" away, and run it again")
		return
	} else if d.Foreign {
		j.Fail("data-strange", "data", "",
			d.DataDir+" has neither PG_VERSION nor base and global, or has another data directory in it",
			"PostgreSQL's data directory, an empty one, or none: nothing else is moved or removed",
			"correct pgdata and datadir of "+j.Resource.Name+", or move that directory away")
		return
	}
	if d := j.DataDirState; d.DataDir != "" && j.DataDirStateErr == nil && !d.Exists || d.Changed {
		return // nothing is there to be read
	}
	for _, err := range []error{j.DataErr, j.DiskErr} {
		if err != nil && !errors.Is(err, datadir.ErrDamaged) {
			j.Fail("data-unreadable", "data", "", "cannot be read: "+console.FirstLine(err),
				"data that can be read, or are known to be damaged or gone",
				"repair that, and try again; check whether the volume is mounted, and read the kernel's log")
			return
		}
	}
}

func (j *checker) system(here string) {
	there := j.Upstream.System
	j.must("other-system", "system", here == there, fmt.Sprintf("system identifier %s here, %s on %s", here, there,
		j.Source), "the same: other data are never replaced",
		"to keep the data here: "+diagnosis.MoveDataAway(j.Node, j.DataDirState.DataDir)+
			"; pgsqlms rejoin; or, to delete it and clone the primary: pgsqlms join --discard-data")
}

func answered(err error) string {
	if err == nil {
		return "ok"
	}
	return console.FirstLine(err)
}
