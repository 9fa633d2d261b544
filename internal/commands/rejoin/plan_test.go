package rejoin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// divergedFacts returns the facts of n1, an old primary that came back diverged and is stopped.
func divergedFacts(t *testing.T) assess.Facts {
	t.Helper()
	f := assess.Facts{
		Survey: commandtest.Situation(t, "diverged"), Source: "n3", Programs: 15, Data: 15,
		End: commandtest.At(2, 0x1769cd0), AskedErr: survey.ErrNotAsked,
		DataDirState: newdata.DataDirState{
			Layout: newdata.Layout{
				DataDir: "/var/lib/postgresql/15/main", Writable: true, Free: 20 * commandtest.Gigabyte,
			},
			Work: "/var/lib/postgresql/15/main.pgsqlms-rejoin", Exists: true,
			Files: newdata.Files{Bytes: 3 * commandtest.Gigabyte, Complete: true},
			Size:  3 * commandtest.Gigabyte, Sized: true, WAL: []newdata.Segment{
				{Start: 0, Size: 16 << 20}, {Start: 16 << 20, Size: 16 << 20},
			},
		},
		Disk: datadir.RejoinControl{
			ControlData: datadir.ControlData{State: datadir.StateShutDown, Timeline: 2, SystemIdentifier: "7001"},
			Hints:       true,
		},
		Upstream: remote.Source{
			System: "7001", Major: 15, End: commandtest.At(3, 0x1742340),
			History: wal.History{
				Timeline: 3, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x1742110}, {Timeline: 2, End: 0x1742228}},
			},
			Divergence: &remote.Divergence{Left: commandtest.At(2, 0x1742228), Bytes: 162472}, Compared: true,
		},
		UpstreamSQL:  remote.RewindSource{Allowed: true, FullPageWrites: true, Timeline: 3, Checkpoint: 3},
		UpstreamSize: 2 * commandtest.Gigabyte,
	}
	f.Instance.User.Name, f.Instance.BinDir = "postgres", "/usr/lib/postgresql/15/bin"
	f.Others["n2"] = holding(f.Upstream, f.Upstream.End.LSN)
	return f
}

// holding returns the answer of a standby that streams from source, and has its WAL up to lsn.
func holding(source remote.Source, lsn wal.LSN) survey.Answer {
	a := commandtest.StandbyAt(wal.Position{Timeline: source.End.Timeline, LSN: lsn})
	a.Report.System = source.System
	return a
}

// halfChanged makes the facts those after an interrupted rejoin in place.
func halfChanged(f *assess.Facts) {
	f.DataDirState.Unfinished, f.DataDirState.Changed, f.DataDirState.FreeInside = true, true, commandtest.Gigabyte
	f.Upstream.Divergence, f.Upstream.Compared = nil, false
}

// standbyFacts returns the facts of n2, a standby that runs and does not stream.
func standbyFacts(t *testing.T) assess.Facts {
	t.Helper()
	f := divergedFacts(t)
	f.Survey = commandtest.Situation(t, "healthy")
	f.Local.Report.Receiver = nil
	f.Source, f.AskedErr, f.Asked.Compared = "n1", nil, true
	f.Upstream = remote.Source{
		System: "7001", Major: 15, End: commandtest.At(2, 0x1742228), History: wal.History{
			Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x1742110}},
		},
	}
	f.End = wal.Position{}
	f.Disk.State = datadir.StateArchiveRecovery
	return f
}

// rejoinCases returns the facts and options for the golden files of rejoin.
func rejoinCases(t *testing.T) map[string]rejoinCase {
	t.Helper()
	all := map[string]rejoinCase{}
	diverged := func(name string, o rejoinOptions, change func(f *assess.Facts)) {
		f := divergedFacts(t)
		change(&f)
		all[name] = rejoinCase{f, o}
	}
	standby := func(name string, o rejoinOptions, change func(f *assess.Facts)) {
		f := standbyFacts(t)
		change(&f)
		all[name] = rejoinCase{f, o}
	}
	diverged("diverged", rejoinOptions{}, func(*assess.Facts) {})
	diverged("diverged-discard", rejoinOptions{discard: true}, func(f *assess.Facts) { f.UpstreamSQL.Checkpoint = 2 })
	diverged("diverged-clone", rejoinOptions{clone: true}, func(*assess.Facts) {})
	diverged("not-rewindable", rejoinOptions{}, func(f *assess.Facts) { f.Disk.Hints = false })
	diverged("no-rights", rejoinOptions{}, func(f *assess.Facts) { f.UpstreamSQL.Allowed = false })
	diverged("no-sql", rejoinOptions{}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL, f.UpstreamSize = serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}, 0
	})
	diverged("no-rights-for-sql", rejoinOptions{}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL = serverError{errors.New("permission denied for function pg_control_checkpoint"),
			"42501"}, remote.RewindSource{}
	})
	diverged("sql-unanswered", rejoinOptions{}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL, f.UpstreamSize = serverError{
			errors.New("n3:5432: the server refuses the connection: sorry, too many clients already (SQLSTATE 53300)"),
			"53300",
		}, remote.RewindSource{}, 0
	})
	diverged("sql-never-answered", rejoinOptions{}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL, f.UpstreamSize = serverError{
			errors.New(
				`n3:5432: the server refuses the connection: database "postgres" does not exist (SQLSTATE 3D000)`),
			"3D000",
		}, remote.RewindSource{}, 0
	})
	diverged("sql-unanswered-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL, f.UpstreamSize = commandtest.ErrSlow, remote.RewindSource{}, 0
	})
	diverged("no-room", rejoinOptions{}, func(f *assess.Facts) { f.DataDirState.Free = commandtest.Gigabyte })
	diverged("no-room-clone-discard", rejoinOptions{clone: true, discard: true}, func(f *assess.Facts) {
		f.DataDirState.Free = commandtest.Gigabyte
	})
	diverged("no-room-no-sql-discard", rejoinOptions{clone: true, discard: true}, func(f *assess.Facts) {
		f.DataDirState.Free, f.SQLErr, f.UpstreamSQL, f.UpstreamSize = commandtest.Gigabyte,
			serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}, 0
	})
	diverged("no-room-sql-unanswered-discard", rejoinOptions{clone: true, discard: true}, func(f *assess.Facts) {
		f.DataDirState.Free, f.SQLErr, f.UpstreamSQL, f.UpstreamSize = commandtest.Gigabyte,
			serverError{errors.New("sorry, too many clients already"), "53300"}, remote.RewindSource{}, 0
	})
	inPlace := rejoinOptions{inPlace: true}
	spread := func(f *assess.Facts) {
		d := &f.DataDirState
		d.Mounted, d.Writable, d.Tablespaces, d.WALLink, d.Free, f.UpstreamSQL.Tablespaces = []string{d.DataDir}, false,
			1, "/wal", commandtest.Gigabyte, 1
	}
	diverged("in-place", inPlace, spread)
	diverged("in-place-clone", rejoinOptions{inPlace: true, clone: true}, spread)
	diverged("in-place-no-room", inPlace, func(f *assess.Facts) { spread(f); f.DataDirState.Free = 1 << 20 })
	diverged("in-place-impossible", rejoinOptions{inPlace: true, clone: true, fromBackup: true}, func(f *assess.Facts) {
		f.Restore, f.DataDirState.Mounted = "pgbackrest archive-get %f %p", []string{f.DataDirState.DataDir + "/log"}
	})
	diverged("in-place-interrupted", rejoinOptions{}, func(f *assess.Facts) { spread(f); halfChanged(f) })
	diverged("in-place-filled", rejoinOptions{}, func(f *assess.Facts) {
		spread(f)
		halfChanged(f)
		f.DataDirState.Filled = true
	})
	diverged("tablespaces", rejoinOptions{}, func(f *assess.Facts) { f.DataDirState.Tablespaces = 2 })
	diverged("tablespaces-discard", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Tablespaces, f.UpstreamSQL.Tablespaces = 2, 2
	})
	diverged("wal-link-clone", rejoinOptions{clone: true, discard: true}, func(f *assess.Facts) {
		f.DataDirState.WALLink = "/wal/15"
	})
	diverged("mounted", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Mounted, f.DataDirState.Writable = []string{f.DataDirState.DataDir}, false
	})
	diverged("mounted-inside", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Mounted = []string{f.DataDirState.DataDir + "/pg_wal"}
	})
	diverged("mounted-left-over", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.Upstream.Divergence = true, nil
		f.DataDirState.MountedWork = []string{f.DataDirState.Work + "/old/pg_wal"}
	})
	diverged("stuck-left-over", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.Upstream.Divergence, f.DataDirState.StuckInWork = true, nil,
			f.DataDirState.Work+"/old/conf.d"
	})
	diverged("unremovable", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unremovable = f.DataDirState.DataDir + "/conf.d"
	})
	diverged("unremovable-discard", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Unremovable = f.DataDirState.DataDir + "/conf.d"
	})
	diverged("mounts-unknown", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirStateErr = errors.Join(newdata.ErrMountsUnknown, &os.PathError{
			Op: "open", Path: "/var/lib/postgresql/15/main/x", Err: os.ErrPermission,
		})
	})
	diverged("strange", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Foreign, f.DataErr, f.DiskErr = true, datadir.ErrDamaged, datadir.ErrDamaged
	})
	diverged("contested", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.DataDirState.Contested, f.DiskErr = true, f.DataDirState.Work+"/data",
			datadir.ErrDamaged
	})
	diverged("constraint-left", rejoinOptions{}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.CIB.Locations = nil, leftoverBan("n1")
	})
	standby("constraint-left-streaming", rejoinOptions{}, func(f *assess.Facts) {
		f.Local, f.CIB.Locations = commandtest.StandbyAt(commandtest.At(2, 0x1742228)), leftoverBan("n2")
	})
	diverged("constraint-left-no-slot", rejoinOptions{}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.CIB.Locations, f.Slot = nil, leftoverBan("n1"), "n1"
	})
	diverged("ruled-out", rejoinOptions{}, func(f *assess.Facts) {
		f.CIB.Locations = []crm.Location{{ID: "on-the-net", Resource: "pgsqld-clone", Score: -crm.Infinity, Rule: true}}
		f.State.Bans = []crm.Ban{{ID: "on-the-net", Resource: "pgsqld-clone", Node: "n1", Score: -crm.Infinity}}
	})
	diverged("no-room-discard", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Free = commandtest.Gigabyte
	})
	diverged("no-room-at-all-discard", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Free, f.DataDirState.Size, f.UpstreamSize = commandtest.Gigabyte, commandtest.Gigabyte,
			3*commandtest.Gigabyte
	})
	diverged("other-system", rejoinOptions{}, func(f *assess.Facts) { f.Disk.SystemIdentifier = "7002" })
	diverged("other-version", rejoinOptions{}, func(f *assess.Facts) { f.Upstream.Major = 16 })
	diverged("no-primary", rejoinOptions{}, func(f *assess.Facts) {
		f.Source, f.State.Instances, f.FromErr = "", nil, survey.ErrNotAsked
	})
	diverged("primary-lost", rejoinOptions{}, func(f *assess.Facts) {
		f.State.Nodes[2].Unclean, f.Source, f.FromErr = true, "", survey.ErrNotAsked
	})
	diverged("primary-unreachable", rejoinOptions{}, func(f *assess.Facts) { f.FromErr = commandtest.ErrPgHba })
	diverged("primary-by-hand", rejoinOptions{}, func(f *assess.Facts) {
		f.Upstream.History.Ancestors[1].End = 0x1742000
	})
	diverged("half-done", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Exists, f.DataDirState.Unfinished, f.DataDirState.Size = false, true, 0
		f.DiskErr, f.DataErr = datadir.ErrDamaged, datadir.ErrDamaged
		f.Upstream.Divergence = nil
	})
	diverged("left-over", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.Upstream.Divergence = true, nil
	})
	diverged("follows", rejoinOptions{}, func(f *assess.Facts) { f.Upstream.Divergence = nil })
	diverged("half-done-tablespaces", rejoinOptions{discard: true}, func(f *assess.Facts) {
		// which were noted
		f.DataDirState.Exists, f.DataDirState.Unfinished, f.DataDirState.Size, f.DataDirState.Tablespaces = false, true,
			0, 2
		f.DiskErr, f.DataErr = datadir.ErrDamaged, datadir.ErrDamaged
		f.Upstream.Divergence = nil
	})
	diverged("half-done-no-room", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Exists, f.DataDirState.Unfinished, f.DataDirState.Size = false, true, 0
		f.DataDirState.Free, f.DataDirState.Left = commandtest.Gigabyte, commandtest.Gigabyte/2
		f.DiskErr, f.DataErr = datadir.ErrDamaged, datadir.ErrDamaged
		f.Upstream.Divergence = nil
	})
	diverged("moved", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.DataDirState.Aside = true, f.DataDirState.Work+"/data"
	})
	diverged("moved-follows", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unfinished, f.DataDirState.Aside, f.Upstream.Divergence = true, f.DataDirState.Work+"/data", nil
	})
	diverged("relative-link", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DataDirState.WALLink, f.DataDirState.Relative = "../wal", "pg_wal"
	})
	diverged("slow", rejoinOptions{discard: true}, func(f *assess.Facts) {
		f.DiskErr = &os.PathError{Op: "run", Path: "pg_controldata", Err: context.DeadlineExceeded}
	})
	diverged("damaged", rejoinOptions{}, func(f *assess.Facts) { f.DiskErr = datadir.ErrDamaged })
	diverged("not-mounted", rejoinOptions{}, func(f *assess.Facts) {
		f.DiskErr, f.DataErr, f.DataDirState.Empty, f.DataDirState.Size = datadir.ErrDamaged,
			datadir.ErrDamaged, true, 0
	})
	diverged("not-mounted-in-fstab", rejoinOptions{}, func(f *assess.Facts) {
		f.DiskErr, f.DataErr, f.DataDirState.Empty, f.DataDirState.Size = datadir.ErrDamaged,
			datadir.ErrDamaged, true, 0
		f.DataDirState.Unmounted = []string{"/var/lib/postgresql"}
	})
	diverged("wal-not-mounted", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Unmounted = []string{"/var/lib/postgresql", f.DataDirState.DataDir + "/pg_wal"}
	})
	diverged("no-configuration", rejoinOptions{}, func(f *assess.Facts) {
		f.DiskErr, f.DataErr, f.DataDirState.Empty, f.DataDirState.Size = datadir.ErrDamaged,
			datadir.ErrDamaged, true, 0
		f.FromErr = fmt.Errorf("%w: there is no /var/lib/postgresql/15/main/postgresql.conf",
			newdata.ErrConfigurationGone)
	})
	diverged("own-unreadable", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.OwnErr = &os.PathError{
			Op: "open", Path: "/var/lib/postgresql/15/main/server.key", Err: os.ErrPermission,
		}
	})
	diverged("logs", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Free, f.DataDirState.Own = 5*commandtest.Gigabyte, commandtest.Gigabyte
	})
	diverged("unsized", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Sized, f.DataDirState.Free = false, commandtest.Gigabyte
	})
	diverged("not-compared-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.Upstream.Compared = nil, false
	})
	diverged("not-compared", rejoinOptions{}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.Upstream.Compared = nil, false
	})
	diverged("archive", rejoinOptions{}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.Restore = nil, "cp /archive/%f %p"
		f.Upstream.Refusal, f.Upstream.Cause = walRemoved, query.CauseRemoved
	})
	diverged("archive-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Upstream.Divergence, f.Restore = nil, "cp /archive/%f %p"
		f.Upstream.Refusal, f.Upstream.Cause = walRemoved, query.CauseRemoved
	})
	standby("archive-replaying", rejoinOptions{}, func(f *assess.Facts) {
		f.Restore, f.Asked.Refusal, f.Asked.Cause = "cp /archive/%f %p", walRemoved, query.CauseRemoved
	})
	standby("archive-lost", rejoinOptions{}, func(f *assess.Facts) {
		f.AwaitsWAL = true
		f.Restore, f.Asked.Refusal, f.Asked.Cause = "cp /archive/%f %p", walRemoved, query.CauseRemoved
	})
	standby("alone-clone", rejoinOptions{clone: true}, func(f *assess.Facts) { f.AskedErr = commandtest.ErrSlow })
	hasBackups := func(f *assess.Facts) { f.Restore = "pgbackrest --stanza=main archive-get %f %p" }
	diverged("clone-limited", rejoinOptions{clone: true, maxRate: new(uint64(100 << 20))}, func(*assess.Facts) {})
	diverged("backup", rejoinOptions{fromBackup: true}, hasBackups)
	diverged("backup-clone", rejoinOptions{clone: true, fromBackup: true}, hasBackups)
	diverged("backup-clone-discard", rejoinOptions{clone: true, discard: true, fromBackup: true}, hasBackups)
	diverged("backup-unknown", rejoinOptions{clone: true, fromBackup: true}, func(f *assess.Facts) {
		f.Restore = "cp /archive/%f %p"
	})
	diverged("own-files-apart", rejoinOptions{}, func(f *assess.Facts) {
		f.DiskErr = datadir.ErrDamaged
		f.DataDirState.Unfinished, f.DataDirState.OwnApart = true, "/var/lib/postgresql/15/main.pgsqlms-rejoin/own"
	})
	standby("streaming", rejoinOptions{}, func(f *assess.Facts) {
		f.Local = commandtest.StandbyAt(commandtest.At(2, 0x1742228))
	})
	standby("streaming-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Local = commandtest.StandbyAt(commandtest.At(2, 0x1742228))
	})
	waitsFor := func(f *assess.Facts, names string, rows ...query.StandbyReport) {
		f.Local, f.Others["n1"] = commandtest.StandbyAt(commandtest.At(2, 0x1742228)),
			commandtest.PrimaryAt(commandtest.At(2, 0x1742228), rows...)
		there := f.Others["n1"]
		there.Report.SynchronousStandbyNames = names
		f.Others["n1"] = there
	}
	standby("clone-of-the-last-synchronous", rejoinOptions{clone: true}, func(f *assess.Facts) {
		waitsFor(f, "ANY 1 (n1, n2, n3)", commandtest.StreamingAt("n2", 0x1742228))
	})
	standby("clone-of-a-needed-synchronous", rejoinOptions{clone: true}, func(f *assess.Facts) {
		waitsFor(f, "ANY 2 (n1, n2, n3)", commandtest.StreamingAt("n2", 0x1742228),
			commandtest.StreamingAt("n3", 0x1742228))
	})
	standby("clone-of-an-asynchronous", rejoinOptions{clone: true}, func(f *assess.Facts) {
		row := commandtest.StreamingAt("n2", 0x1742228)
		row.SyncState = "async"
		waitsFor(f, "ANY 1 (n3)", row)
	})
	standby("clone-unseen", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Local, f.Others["n1"] = commandtest.StandbyAt(commandtest.At(2, 0x1742228)),
			commandtest.NoAnswer(commandtest.ErrPgHba)
	})
	standby("streaming-unseen", rejoinOptions{}, func(f *assess.Facts) {
		f.Local, f.Others["n1"] = commandtest.StandbyAt(commandtest.At(2, 0x1742228)),
			commandtest.NoAnswer(commandtest.ErrPgHba)
	})
	standby("streams-from-another", rejoinOptions{}, func(f *assess.Facts) {
		f.Local, f.Others["n1"] = commandtest.StandbyAt(commandtest.At(2, 0x1742228)),
			commandtest.PrimaryAt(commandtest.At(2, 0x1742228), commandtest.StreamingAt("n3", 0x1742228))
	})
	standby("streams-again-and-again", rejoinOptions{}, func(f *assess.Facts) {
		f.Local = commandtest.StandbyAt(commandtest.At(2, 0x1742228))
		f.Local.Report.Receive--
	})
	standby("streams-another-timeline", rejoinOptions{}, func(f *assess.Facts) {
		f.Local = commandtest.StandbyAt(commandtest.At(1, 0x1742228))
	})
	standby("lost", rejoinOptions{}, func(f *assess.Facts) {
		f.Asked.Refusal, f.Asked.Cause = walRemoved, query.CauseRemoved
	})
	slots := func(name string, o rejoinOptions, change func(f *assess.Facts)) {
		diverged(name, o, func(f *assess.Facts) {
			f.Slot, f.UpstreamSQL.Slots = "n1", []query.Slot{
				{Name: "n1", Status: "reserved"}, {Name: "n2", Active: true},
			}
			change(f)
		})
	}
	slots("slot", rejoinOptions{}, func(f *assess.Facts) {
		f.DataDirState.Slots = []newdata.OwnSlot{
			{Name: "cdc", Kind: newdata.SlotLogical}, {Name: "n2", Kind: newdata.SlotPhysical},
			{Name: "n3", Kind: newdata.SlotPhysical}, {Name: "x", Kind: newdata.SlotUnknown},
		}
	})
	slots("slot-missing", rejoinOptions{}, func(f *assess.Facts) { f.UpstreamSQL.Slots = f.UpstreamSQL.Slots[1:] })
	slots("slot-lost-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.UpstreamSQL.Slots[0].Status = query.SlotLost
	})
	slots("slot-lost-18-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.UpstreamSQL.Slots[0].Status, f.Programs, f.Data, f.Upstream.Major = query.SlotLost, 18, 18, 18
	})
	slots("slot-not-to-be-seen", rejoinOptions{}, func(f *assess.Facts) {
		f.UpstreamSQL.Slots, f.UpstreamSQL.SlotsErr = nil, serverError{
			errors.New("permission denied for view pg_replication_slots"), "42501",
		}
	})
	slots("slot-logical", rejoinOptions{}, func(f *assess.Facts) { f.UpstreamSQL.Slots[0].Logical = true })
	slots("slot-in-use", rejoinOptions{}, func(f *assess.Facts) { f.UpstreamSQL.Slots[0].Active = true })
	slots("slot-misnamed", rejoinOptions{}, func(f *assess.Facts) { f.Slot = "n1'); drop" })
	slots("slot-unseen", rejoinOptions{}, func(f *assess.Facts) {
		f.SQLErr, f.UpstreamSQL, f.UpstreamSize = serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}, 0
	})
	diverged("slot-unknown", rejoinOptions{}, func(f *assess.Facts) {
		f.SettingsErr = errors.New("cannot find out setting primary_slot_name: no such file")
	})
	standby("slot-refused-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Slot, f.SQLErr, f.UpstreamSQL = "n2", serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}
		f.Asked.Refusal = `replication slot "n2" does not exist`
		f.Asked.Cause = query.CauseSlotMissing
	})
	standby("slot-invalidated", rejoinOptions{}, func(f *assess.Facts) {
		f.Slot, f.SQLErr, f.UpstreamSQL = "n2", serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}
		f.Asked.Refusal = `can no longer access replication slot "n2" (This replication slot has been invalidated ` +
			`due to "wal_removed".)`
		f.Asked.Cause = query.CauseSlotRemoved
	})
	standby("slot-idle", rejoinOptions{}, func(f *assess.Facts) {
		f.Slot, f.SQLErr, f.UpstreamSQL = "n2", serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}
		f.Asked.Refusal = `can no longer access replication slot "n2" (This replication slot has been invalidated ` +
			`due to "idle_timeout".)`
		f.Asked.Cause = query.CauseSlotInvalid
	})
	standby("slot-of-a-consumer", rejoinOptions{}, func(f *assess.Facts) {
		f.Slot, f.SQLErr, f.UpstreamSQL = "n2", serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}
		f.Asked.Refusal = "cannot use a logical replication slot for physical replication"
		f.Asked.Cause = query.CauseSlotLogical
	})
	standby("slot-refused-otherwise", rejoinOptions{}, func(f *assess.Facts) {
		f.Slot, f.SQLErr, f.UpstreamSQL = "n2", serverError{commandtest.ErrPgHba, "28000"}, remote.RewindSource{}
		f.Asked.Refusal = "must be superuser or replication role to use replication slots"
		f.Asked.Cause = query.CauseSlotDenied
	})
	standby("slot-streaming-clone", rejoinOptions{clone: true}, func(f *assess.Facts) {
		f.Local, f.Slot, f.UpstreamSQL.Slots = commandtest.StandbyAt(commandtest.At(2, 0x1742228)), "n2",
			[]query.Slot{{Name: "n2", Active: true, Status: "extended"}}
		f.DataDirState.Slots = []newdata.OwnSlot{{Name: "n1", Kind: newdata.SlotPhysical}}
	})
	standby("alone", rejoinOptions{}, func(f *assess.Facts) { f.AskedErr = commandtest.ErrSlow })
	standby("on-the-primary", rejoinOptions{}, func(f *assess.Facts) {
		f.Survey = commandtest.Situation(t, "lagging")
		f.Node, f.FromErr = "n1", survey.ErrNotAsked
	})
	return all
}

// serverError is an error from a server, with its SQLSTATE.
type serverError struct {
	error
	code string
}

func (r serverError) Unwrap() error { return &pgconn.PgError{Code: r.code} }

// leftoverBan returns the constraint of a rejoin that was killed.
func leftoverBan(node string) []crm.Location {
	return []crm.Location{{ID: crm.RejoinID("pgsqld-clone", node), Resource: "pgsqld-clone", Node: node,
		Score: -crm.Infinity}}
}

type rejoinCase struct {
	facts assess.Facts
	rejoinOptions
}

// The plan of each situation.
func TestRejoinPlanOfEachSituation(t *testing.T) {
	refused := []string{"backup-unknown", "no-room", "tablespaces", "wal-link-clone", "mounted", "other-system",
		"other-version", "no-primary", "primary-lost", "sql-unanswered", "no-room-no-sql-discard",
		"slot-missing", "slot-lost-18-clone", "slot-logical", "slot-misnamed", "slot-refused-clone", "slot-invalidated",
		"slot-idle", "slot-of-a-consumer", "slot-refused-otherwise",
		"no-room-sql-unanswered-discard", "ruled-out", "in-place-no-room", "in-place-impossible",
		"primary-unreachable", "primary-by-hand", "follows", "alone", "on-the-primary", "half-done-tablespaces",
		"half-done-no-room",
		"relative-link", "slow", "no-configuration", "own-unreadable", "logs", "not-compared", "archive",
		"archive-replaying",
		"streams-from-another", "streams-again-and-again", "streams-another-timeline", "mounted-inside",
		"mounted-left-over",
		"stuck-left-over", "unremovable-discard", "mounts-unknown", "strange", "contested", "not-mounted-in-fstab",
		"wal-not-mounted", "clone-of-the-last-synchronous", "clone-of-a-needed-synchronous", "clone-unseen"}
	for name, c := range rejoinCases(t) {
		t.Run(name, func(t *testing.T) {
			p := planRejoin(c.facts, c.rejoinOptions)
			v := View{rejoinPlan: p, Resource: "pgsqld-clone"}
			commandtest.Golden(t, "rejoin/"+name+".txt", v.PlanText(console.Style{Columns: console.LeastColumns}))
			require.Equal(t, contains(refused, name), p.Refused)
			require.Equal(t, name == "streaming" || name == "streaming-unseen", p.Nothing)
			require.Equal(t, !p.Refused && !p.Nothing, len(p.Steps) > 0)
			for _, one := range p.Checks {
				require.True(t, one.Level != diagnosis.LevelError || one.ToDo != "" && one.Expected != "",
					"%v says what was expected, and what to do", one)
			}
		})
	}
}

// The primary's size, which is slow to query, is needed only by plans that depend on it.
func TestRejoinGoesByTheSizeOfACopyOnly(t *testing.T) {
	cases := rejoinCases(t)
	for name, want := range map[string]bool{
		"diverged": false, "streaming": false, "left-over": false, "constraint-left": false, "follows": false,
		"other-system":     false,
		"diverged-discard": true, "diverged-clone": true, "lost": true, "damaged": true, "no-room-clone-discard": true,
	} {
		require.Equal(t, want, planRejoin(cases[name].facts, cases[name].rejoinOptions).BySize, name)
	}
}

func contains(list []string, text string) bool {
	return slices.Contains(list, text)
}

func TestRejoinWays(t *testing.T) {
	cases := rejoinCases(t)
	for name, want := range map[string]assess.Way{
		"diverged": assess.ByRewind, "diverged-discard": assess.ByRewind, "tablespaces-discard": assess.ByRewind,
		"diverged-clone": assess.ByClone, "not-rewindable": assess.ByClone, "no-rights": assess.ByClone,
		"no-sql": assess.ByClone, "no-rights-for-sql": assess.ByClone, "sql-unanswered-clone": assess.ByClone,
		"no-room-clone-discard": assess.ByClone, "half-done": assess.ByClone, "lost": assess.ByClone,
		"left-over": assess.BySweep, "moved": assess.ByRewind, "moved-follows": assess.BySweep,
		"damaged": assess.ByClone, "unsized": assess.ByRewind, "not-compared-clone": assess.ByClone,
		"archive-clone": assess.ByClone, "archive-lost": assess.ByClone, "streaming-clone": assess.ByClone,
		"alone-clone": assess.ByClone, "clone-of-an-asynchronous": assess.ByClone, "constraint-left": assess.BySweep,
		"constraint-left-streaming": assess.BySweep, "no-room-discard": assess.ByRewind, "unremovable": assess.ByRewind,
	} {
		c := cases[name]
		p := planRejoin(c.facts, c.rejoinOptions)
		require.Equal(t, want, p.Way, name)
		require.Equal(t, !c.discard && c.facts.DataDirState.Exists && want != assess.BySweep, p.Keep, name)
	}
	require.True(t, planRejoin(cases["diverged-discard"].facts, rejoinOptions{discard: true}).NoCopy)
	require.True(t,
		planRejoin(cases["no-room-clone-discard"].facts, rejoinOptions{clone: true, discard: true}).DropFirst)

	// Each fault of the cluster or of this node refuses the rejoin.
	broken := map[string]func(f *assess.Facts){
		"quorum":      func(f *assess.Facts) { f.State.Quorum = false },
		"maintenance": func(f *assess.Facts) { f.State.Maintenance = true },
		"node":        func(f *assess.Facts) { f.State.Nodes[0].Standby = true },
		"transition": func(f *assess.Facts) {
			f.State.Instances = append(f.State.Instances, crm.Instance{
				Resource: "pgsqld", Node: "n2", Pending: "Starting",
			})
		},
		"constraints": func(f *assess.Facts) {
			f.CIB.Locations = []crm.Location{{ID: "mine", Resource: "pgsqld-clone", Node: "n1", Score: -crm.Infinity}}
		},
		"programs": func(f *assess.Facts) { f.ToolsErr = os.ErrNotExist },
		"instance": func(f *assess.Facts) { f.Processes.Postmaster = 4711 },
		"data":     func(f *assess.Facts) { f.DataErr = os.ErrPermission },
	}
	for check, breaks := range broken {
		f := divergedFacts(t)
		breaks(&f)
		p := planRejoin(f, rejoinOptions{})
		require.True(t, p.Refused, check)
		for _, finding := range p.Checks {
			require.False(t, finding.Level == diagnosis.LevelError && finding.Check != check, "%s: %v", check, finding)
		}
	}
	for name, instead := range map[string]bool{
		"diverged-discard": false, "no-room-discard": true, "no-room-at-all-discard": true,
	} {
		p := planRejoin(cases[name].facts, cases[name].rejoinOptions)
		require.Equal(t, instead, p.NoRoom, name)
		require.Equal(t, name == "no-room-at-all-discard", p.NoClone != "", name)
	}
	for name, only := range map[string]bool{
		"constraint-left": true, "constraint-left-streaming": true, "left-over": false, "moved-follows": false,
	} {
		require.Equal(t, only, planRejoin(cases[name].facts, cases[name].rejoinOptions).OnlyRelease, name)
	}
	own := divergedFacts(t)
	own.CIB.Locations = leftoverBan("n1")
	require.False(t, planRejoin(own, rejoinOptions{}).Refused, "one that was killed has left it")
	same := divergedFacts(t)
	same.Disk.Timeline = 3
	require.Contains(t, planRejoin(same, rejoinOptions{}).WhyClone, "pg_rewind needs two different timelines")
	pending := divergedFacts(t)
	pending.Upstream.Divergence.Pending = true
	p := planRejoin(pending, rejoinOptions{})
	require.True(t, p.Way == assess.ByRewind && p.Unreplayed)
}

// Pacemaker shows a lost node as promoted until it is fenced, and also one whose promotion failed. Neither is a source.
func TestRejoinTakesDataFromNoPrimaryThatIsLost(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *assess.Facts)
		says   string
	}{
		"well": {func(*assess.Facts) {}, ""},
		"lost": {func(f *assess.Facts) {
			f.State.Nodes[2].Unclean = true
		}, "n3: the node is lost and not fenced yet: it may still write, so no other node is promoted"},
		"leaves": {func(f *assess.Facts) { f.State.Nodes[2].Shutdown = true }, "n3: the node is leaving the cluster"},
		"failed": {func(f *assess.Facts) {
			text, err := os.ReadFile(commandtest.CapturePath("diverged.cib.xml"))
			require.NoError(t, err)
			before, after, _ := strings.Cut(string(text), `operation="promote"`)
			f.CIB, err = crm.ParseCIB(before + `operation="promote"` +
				strings.Replace(after, `rc-code="0"`, `rc-code="1"`, 1))
			require.NoError(t, err)
		}, "n3, whose promotion failed"},
		"two": {func(f *assess.Facts) {
			f.State.Instances = append(f.State.Instances, crm.Instance{
				Resource: "pgsqld", Node: "n2", Role: crm.RolePromoted,
			})
		}, "n3, n2"},
	} {
		f := divergedFacts(t)
		c.change(&f)
		node, who := assess.SourceNode(&f.Survey), assess.WhoIsPromoted(diagnosis.Of(f.Survey))
		r := rejoiner{found: divergedFacts(t), plan: rejoinPlan{Primary: "n3"}}
		r.found.CIB = f.CIB
		err := r.stillPrimary(f.State)
		if c.says == "" {
			require.NoError(t, err)
			require.Equal(t, "n3", node)
			continue
		}
		require.Empty(t, node, name)
		require.Equal(t, c.says, who, name)
		require.ErrorContains(t, err, "n3 is no longer the primary: promoted is "+c.says, name)
		require.True(t, planRejoin(f, rejoinOptions{}).Refused, name)
	}
}

// Only bans that are in effect count, whatever constraint causes them.
func TestRejoinGoesByTheBansInEffect(t *testing.T) {
	f := divergedFacts(t)
	ban := crm.Location{
		ID: "cli-ban-pgsqld-clone-on-n1", Resource: "pgsqld-clone", Node: "n1", Score: -crm.Infinity, Rule: true,
	}
	f.CIB.Locations = []crm.Location{ban}
	require.False(t, planRejoin(f, rejoinOptions{}).Refused, "its lifetime is over")

	told := crm.Ban{ID: ban.ID, Resource: ban.Resource, Node: "n1", Score: -crm.Infinity}
	f.State.Bans = []crm.Ban{told}
	require.True(t, planRejoin(f, rejoinOptions{}).Refused)
	f.CIB.Locations = []crm.Location{{ID: ban.ID, Node: "n1", Score: -crm.Infinity}}
	require.True(t, planRejoin(f, rejoinOptions{}).Refused, "by a pattern")
	f.State.Bans[0].Promoted = true
	require.False(t, planRejoin(f, rejoinOptions{}).Refused, "it may be a standby")
	f.State.Bans[0], f.State.Bans[0].Node = told, "n2"
	require.False(t, planRejoin(f, rejoinOptions{}).Refused)
}

// walRemoved is PostgreSQL's error for a segment that it has removed.
const walRemoved = "requested WAL segment 000000020000000000000001 has already been removed"

func TestARewindNamesTheWALThatItFetches(t *testing.T) {
	f := divergedFacts(t)
	f.DataDirState.WAL, f.UpstreamWAL = []newdata.Segment{{Size: 32 << 20}}, maybe.Answered[uint64](576<<20)
	require.Contains(t, planRejoin(f, rejoinOptions{inPlace: true}).Cost,
		"pg_wal grows by up to 544 MB, because pg_rewind fetches the WAL files of n3")
}
