package diagnosis

import (
	"cmp"
	"errors"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// unansweredConditions report the probes that have failed, so that the conditions which use their answers need not.
// Each blocks what its worst possible answer would block. TestEveryProbe checks that no probe of a survey is left out.
var unansweredConditions = []Condition{
	{Code: "node-name-unknown", Check: "pacemaker", Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksRejoin,
		Meaning: "Pacemaker has not reported this node's name",
		Remedy:  "Check `crm_node -n`",
		Find: func(d *Diagnosis) []Case {
			return unansweredByPacemaker(d, "this node's name in the cluster", d.NodeErr, "crm_node -n")
		}},
	{Code: "cib-unknown", Check: "pacemaker", Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover | BlocksRejoin,
		Meaning: "The live CIB could not be read",
		Remedy:  "Check `cibadmin --query`",
		Find: func(d *Diagnosis) []Case {
			return unansweredByPacemaker(d,
				"the promotion scores, what the agents say, and whether this node's copy of the configuration is up "+
					"to date", d.LiveCIBErr, "cibadmin --query")
		}},
	{Code: "corosync-unknown", Check: "quorum", Level: LevelUnknown, Shown: InStatus,
		Meaning: "It is not known whether a quorum remains without the primary's node",
		Remedy:  "Check `corosync-quorumtool -s`",
		Find: func(d *Diagnosis) []Case {
			return Unanswered("whether a quorum remains without the primary's node", d.Corosync.Failure(),
				"corosync-quorumtool -s")
		}},
	{Code: "diverged-unknown", Check: "commits", Level: LevelUnknown, Shown: InStatus, Blocks: ShownBeforeRejoin,
		Meaning: "It is not known whether a diverged node may hold acknowledged commits",
		Remedy:  "Keep its data, and run `pgsqlms rejoin --dry-run` there",
		Find: func(d *Diagnosis) []Case {
			return Unanswered("whether a diverged node may hold acknowledged commits", d.DivergedErr, LookAtAttributes)
		}},
	{Code: "synchronous-unknown", Level: LevelUnknown, Shown: InStatus,
		Meaning: "`synchronous_standby_names` cannot be parsed, so it is not known whether commits hang",
		Remedy:  "Write it as in `ANY 1 (n1, n2)`, and reload",
		Find: func(d *Diagnosis) []Case {
			if d.upstream == nil {
				return nil
			}
			_, err := election.ParseSynchronousStandbyNames(d.upstream.SynchronousStandbyNames)
			return ReportOn(d.Primary, Unanswered("whether commits hang", err,
				"write synchronous_standby_names as in ANY 1 (n1, n2), then reload"))
		}},
	{Code: "stall-unknown", Check: "synchronous", Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  WarnsSwitchover,
		Meaning: "Commits wait, and it is not known whether the standbys make progress",
		Remedy:  "Raise `--query-timeout`",
		Find: func(d *Diagnosis) []Case {
			return Unanswered("whether the commits that wait make progress", d.Stall.Failure(), askLonger)
		}},
	{Code: "votes-unknown", Level: LevelUnknown, Shown: InStatus, Blocks: BlocksFailover,
		Meaning: "The votes could not be read",
		Remedy:  askAgain,
		Find: func(d *Diagnosis) []Case {
			return Unanswered("which nodes have voted", d.Votes.Failure(), LookAtAttributes)
		}},
	{Code: "next-start-unknown", Check: "settings", Level: LevelUnknown, Blocks: WarnsSwitchover,
		Find: func(d *Diagnosis) []Case {
			return Unanswered("what the next start of each instance changes", d.Next.Failure(), LookAtAttributes)
		}},
	{Code: "bindir-unknown", Check: ParametersCheck, Level: LevelUnknown, Shown: InStatus | InCheck,
		Meaning: "It is not known whether `bindir` has PostgreSQL's binaries",
		Remedy:  "Check the kernel's log for storage that hangs",
		Find: func(d *Diagnosis) []Case {
			if errors.Is(d.BinariesErr, datadir.ErrBinary) { // that is an answer, not a failed probe
				return nil
			}
			return ReportOn(d.Node, Unanswered("whether bindir has PostgreSQL's binaries", d.BinariesErr,
				"check for storage that hangs, in the kernel's log"))
		}},
	{Code: "backlog-unknown", Check: "archiving", Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  WarnsSwitchover,
		Meaning: "It is not known how much WAL waits for the archiver",
		Remedy:  "On the primary, read the log, and count `pg_wal/archive_status/*.ready`",
		OfNode:  backlogUnknown},
	{Code: "waits-unknown", Check: "waits", Level: LevelUnknown, Shown: InCheck, Blocks: WarnsSwitchover,
		OfNode: waitsUnknown},
}

const LookAtAttributes = "run the command again; if it stays, read Pacemaker's log for pacemaker-attrd"

// Unanswered returns a finding that names what is unknown, if err is the failure of a probe.
func Unanswered(what string, err error, todo string) []Case {
	if maybe.Failure(err) == nil {
		return nil
	}
	return Report(what+" cannot be told: "+console.FirstLine(err), "an answer", todo)
}

// unansweredByPacemaker is like unanswered, but reports nothing if Pacemaker does not answer at all, which is reported
// already.
func unansweredByPacemaker(d *Diagnosis, what string, err error, todo string) []Case {
	if !d.Live() {
		return nil
	}
	return Unanswered(what, err, todo)
}

// backlogUnknown reports that the archive backlog is unknown. That is an error if archive_command fails and counting
// timed out, as it does with very many files.
func backlogUnknown(d *Diagnosis, v *Node) []Case {
	if v.Name != d.Primary || v.report == nil {
		return nil
	}
	err := v.report.Backlog.Failure()
	todo := "read PostgreSQL's log on " + v.Name + ", and count the files *.ready in pg_wal/archive_status there"
	if v.report.UnprivilegedRole != "" {
		todo = "run the command on " + v.Name + "; or " + GrantMonitor(d.Resource, d.Primary, v.report.UnprivilegedRole)
	}
	found := Unanswered("how much WAL is not archived", err, todo)
	if errors.Is(err, query.ErrArchiveFails) && query.IsTimeout(err) {
		found[0].Level = LevelError
	}
	return found
}

func waitsUnknown(d *Diagnosis, v *Node) []Case {
	waits, err := d.Waits[v.Name].Get()
	return Unanswered("what a shutdown or a promotion there would wait for", cmp.Or(err, waits.RestoreTime.Failure()),
		"pgsqlms check, on "+v.Name)
}
