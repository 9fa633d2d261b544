package query

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
)

// Report is a detailed status of an instance for administrators. It takes two round trips and costs more than Status;
// monitors do not use it.
type Report struct {
	// UnprivilegedRole is the querying role if it lacks pg_read_all_stats, which pg_monitor and superusers have;
	// otherwise empty. PostgreSQL then hides states and positions in pg_stat_replication and pg_stat_wal_receiver, so
	// Receiver and Standbys are unknown.
	UnprivilegedRole string

	System     string // the system identifier, the same on all nodes of one cluster
	Version    string // of the server, as in "15.6 (Debian 15.6-0+deb12u1)"
	Started    time.Time
	InRecovery bool

	// End is a primary's write position, or the larger of a standby's receive and replay positions. A standby without a
	// WAL receiver may hold more than it reports.
	End wal.Position

	// Standby only.
	Receive      wal.LSN        // zero while nothing was received since the start
	Replay       wal.LSN        // zero if unknown
	ReplayPaused bool           //
	Behind       *time.Duration // since the last replayed transaction's commit, 0 when all is replayed; nil if unknown
	Receiver     *ReceiverReport

	// ApplyDelay is recovery_min_apply_delay. It is set on a primary too, without effect there.
	ApplyDelay  time.Duration
	WithinDelay bool // the replay waits at a commit that is not due yet

	// Sizes are the settings that must be at least as high on a standby as on its primary.
	Sizes map[string]int

	// PendingRestart are the settings that were changed and wait for a restart.
	PendingRestart []string

	// The custom settings in which the agent notes what it has made of the cluster's settings; see package settings.
	SettingsApplied, SettingsRefused string

	SynchronousStandbyNames string // set on a standby too, without effect there
	StandbyNamesMark        Mark
	Standbys                []StandbyReport // who streams from this instance
	WaitingCommits          int             // see waitingCommitsSQL

	SlotLimit string // max_slot_wal_keep_size, as in 10GB; -1 for none, empty before PostgreSQL 13
	Slots     []Slot

	Archived *time.Duration        // time since it last archived a WAL file; nil if it does not archive or has not yet
	Backlog  maybe.Result[Backlog] // of a primary's archiver

	ActualAddress *ActualAddress // as in Status
}

// HasUsersList reports whether synchronous_standby_names has a list that the agent has not written.
func (p *Report) HasUsersList() bool { return p.StandbyNamesMark.IsUsers(p.SynchronousStandbyNames) }

// ReceiverReport is a standby's WAL receiver.
type ReceiverReport struct {
	Status   string // as in Receiver
	Timeline wal.Timeline
	Host     string // the sender's host; empty if unknown
	Port     string
	Slot     string
	End      wal.LSN // as in Receiver; zero while it is not known

	Silent *time.Duration // time since the last message; nil if unknown
}

// Streams reports whether a standby's WAL receiver streams, by the rule of Status.Streams. again is set if it keeps
// receiving WAL that was replayed long ago.
func (p *Report) Streams() (yes, again bool) {
	if p.Receiver == nil || p.Receiver.Status != "streaming" {
		return false, false
	}
	again = p.Receive != 0 && p.Receive < p.Replay && p.Receiver.End < p.Replay
	return !again, again
}

// StandbyReport is a row of pg_stat_replication with the columns that administrators need.
type StandbyReport struct {
	Standby
	Address   string // where it comes from; empty for a Unix socket
	Logical   bool   // a subscription or another consumer of a logical slot
	WriteLag  *time.Duration
	FlushLag  *time.Duration
	ReplayLag *time.Duration // nil while the standby is idle and caught up
}

// reportSQL is the query for Report. It reads the sender's address through JSON because those columns exist only since
// PostgreSQL 11. Times are durations and Unix seconds, which no setting affects.
const reportSQL = `
WITH role AS (SELECT pg_catalog.pg_is_in_recovery() AS standby)
SELECT role.standby,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_current_wal_lsn() END,
       CASE WHEN NOT role.standby THEN pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()) END,
       CASE WHEN role.standby THEN pg_catalog.pg_last_wal_receive_lsn() END,
       CASE WHEN role.standby THEN pg_catalog.pg_last_wal_replay_lsn() END,
       CASE WHEN role.standby THEN pg_catalog.pg_is_wal_replay_paused() END,
       CASE WHEN role.standby
         THEN extract(epoch FROM pg_catalog.clock_timestamp() - pg_catalog.pg_last_xact_replay_timestamp()) END,
       GREATEST((pg_catalog.pg_control_checkpoint()).timeline_id,
                (pg_catalog.pg_control_recovery()).min_recovery_end_timeline),
       (pg_catalog.pg_control_system()).system_identifier,
       pg_catalog.current_setting('server_version'),
       extract(epoch FROM pg_catalog.pg_postmaster_start_time()),
       pg_catalog.current_setting('synchronous_standby_names'),
       (SELECT pg_catalog.string_agg(name, ',' ORDER BY name) FROM pg_catalog.pg_settings
        WHERE pending_restart AND (name, source) <> ('restore_command', 'command line')),
       receiver.pid,
       receiver.status,
       receiver.received_tli,
       pg_catalog.to_jsonb(receiver) ->> 'sender_host',
       pg_catalog.to_jsonb(receiver) ->> 'sender_port',
       receiver.slot_name,
       pg_catalog.pg_has_role('pg_read_all_stats', 'usage'),
       current_user,
       receiver.latest_end_lsn,
       extract(epoch FROM pg_catalog.clock_timestamp() - receiver.last_msg_receipt_time),
       (SELECT pg_catalog.string_agg(name || '=' || setting, ',') FROM pg_catalog.pg_settings
        WHERE name IN (` + SizeNames + `)),
       (SELECT extract(epoch FROM pg_catalog.clock_timestamp() - last_archived_time) FROM pg_catalog.pg_stat_archiver
        WHERE pg_catalog.current_setting('archive_mode') = 'always'
          OR NOT role.standby AND pg_catalog.current_setting('archive_mode') = 'on'),
       pg_catalog.current_setting('max_slot_wal_keep_size', true),
       pg_catalog.current_setting('pgsqlms.settings', true),
       pg_catalog.current_setting('pgsqlms.settings_refused', true),
       ` + applyDelaySQL + `,
       ` + waitingCommitsSQL + `,
       pg_catalog.current_setting('` + MarkPrefix + StandbyNamesSetting + `', true),
       EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE wait_event = 'RecoveryApplyDelay')
FROM role LEFT JOIN ` + connectedReceiverSQL + ` ON role.standby;
SELECT application_name, state, sync_state, sent_lsn, write_lsn, flush_lsn, replay_lsn,
       pg_catalog.host(client_addr),
       extract(epoch FROM write_lag), extract(epoch FROM flush_lag), extract(epoch FROM replay_lag),
       pid IN (SELECT active_pid FROM pg_catalog.pg_replication_slots WHERE slot_type = 'logical')
FROM pg_catalog.pg_stat_replication WHERE ` + noLoginTestSQL + `
ORDER BY application_name, pid;` + slotsSQL

const (
	reportColumns        = 26
	reportStandbyColumns = 11
)

// Report queries the server's Report.
func (c *Conn) Report(ctx context.Context) (Report, error) {
	tables, err := c.Query(ctx, reportSQL)
	if SQLState(err) == CodeNotInState { // promoted between two of its function calls
		tables, err = c.Query(ctx, reportSQL)
	}
	if err != nil {
		return Report{}, err
	}
	if len(tables) != 3 {
		return Report{}, fmt.Errorf("the server gave %d results to a report query, expected 3", len(tables))
	}
	p, err := readReport(tables[0], tables[1])
	p.Slots = readSlots(tables[2])
	if err == nil && !p.InRecovery {
		p.Backlog = maybe.Of(c.backlog(ctx))
	}
	return p, err
}

func readReport(self, standbys []Row) (Report, error) {
	r, err := only(self, reportColumns)
	if err != nil {
		return Report{}, err
	}
	p := Report{
		InRecovery: r.Bool(0), System: r.Text(8), Version: r.Text(9), Started: UnixTime(r, 10),
		SynchronousStandbyNames: r.Text(11), PendingRestart: SplitList(r.Text(12)),
		Sizes: ParseSizes(r.Text(23)), Archived: duration(r, 24), SlotLimit: r.Text(25),
		SettingsApplied: r.Text(26), SettingsRefused: r.Text(27), ApplyDelay: parseTime(r.Text(28)),
	}
	p.WaitingCommits, _ = strconv.Atoi(r.Text(29)) // a count is a number
	p.StandbyNamesMark, p.WithinDelay = Mark(r.Text(30)), r.Bool(31)
	if !r.Bool(19) {
		p.UnprivilegedRole = r.Text(20)
	}
	if p.InRecovery {
		err = p.readStandbySide(r)
	} else {
		p.End, err = currentPosition(r)
	}
	if err != nil {
		return Report{}, fmt.Errorf("the server's report: %w", err)
	}
	if p.UnprivilegedRole != "" {
		return p, nil
	}
	for _, r := range standbys {
		standby, err := readStandbyReport(r)
		if err != nil {
			return Report{}, fmt.Errorf("the server's pg_stat_replication: %w", err)
		}
		p.Standbys = append(p.Standbys, standby)
	}
	return p, nil
}

func (p *Report) readStandbySide(r Row) error {
	receive, err := r.LSN(3)
	if err != nil {
		return err
	}
	replay, err := r.LSN(4)
	if err != nil {
		return err
	}
	p.Receive, p.Replay = orZero(receive), orZero(replay)
	p.End.LSN = max(p.Receive, p.Replay)
	p.ReplayPaused = r.Bool(5)
	if p.End.LSN == p.Replay && p.Replay != 0 {
		p.Behind = new(time.Duration)
	} else {
		p.Behind = duration(r, 6)
	}
	if p.End.Timeline, err = r.Timeline(7); err != nil || r.null(13) || p.UnprivilegedRole != "" {
		return err
	}
	p.Receiver = &ReceiverReport{Status: r.Text(14), Host: r.Text(16), Port: r.Text(17), Slot: r.Text(18)}
	if p.Receiver.Timeline, err = r.Timeline(15); err != nil {
		return err
	}
	p.End.Timeline = max(p.End.Timeline, p.Receiver.Timeline)
	end, err := r.LSN(21)
	p.Receiver.End, p.Receiver.Silent = orZero(end), duration(r, 22)
	return err
}

func readStandbyReport(r Row) (StandbyReport, error) {
	if len(r) < reportStandbyColumns {
		return StandbyReport{}, fmt.Errorf("a row of %d columns, expected %d", len(r), reportStandbyColumns)
	}
	standby, err := readStandby(r)
	return StandbyReport{
		Standby: standby, Address: r.Text(7), Logical: r.Bool(11),
		WriteLag: duration(r, 8), FlushLag: duration(r, 9), ReplayLag: duration(r, 10),
	}, err
}

// SplitList splits a comma-separated list; "" gives nil.
func SplitList(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, ",")
}

// maxSeconds is above any sensible duration or time, and below the limit of time.Duration.
const maxSeconds = 9e9

// duration parses column n as seconds; nil for NULL or anything else. A negative value, from a wrong clock, becomes 0.
func duration(r Row, n int) *time.Duration {
	seconds, err := strconv.ParseFloat(r.Text(n), 64)
	if err != nil || math.IsNaN(seconds) || math.Abs(seconds) > maxSeconds {
		return nil
	}
	d := time.Duration(max(seconds, 0) * float64(time.Second))
	return &d
}

// UnixTime parses column n as Unix time. It keeps the microseconds, which alone distinguish two instances that
// Pacemaker started together.
func UnixTime(r Row, n int) time.Time {
	seconds, err := strconv.ParseFloat(r.Text(n), 64)
	if err != nil || math.IsNaN(seconds) || math.Abs(seconds) > maxSeconds {
		return time.Time{}
	}
	return time.UnixMicro(int64(math.Round(seconds * 1e6)))
}
