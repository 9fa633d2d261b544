// Package logical reads what decides whether the consumers of logical slots can go on after a failover: an instance's
// slots, and its setting synchronized_standby_slots. It also makes the changes to a slot that this needs.
package logical

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/pattern"
)

// Setting names the physical slots whose standbys must have flushed WAL before a slot with failover=true decodes it.
const Setting = "synchronized_standby_slots"

// MarkName is the custom setting that has the query.Mark of Setting.
const MarkName = query.MarkPrefix + Setting

// State is what an instance says of its slots.
type State struct {
	Version     int    // server_version_num
	Setting     string // its value
	Fixed       bool   // it is on the server's command line, which overrides ALTER SYSTEM
	Mark        query.Mark
	NoLimit     bool   // max_slot_wal_keep_size sets none, so the agent makes no slots for the standbys
	Copies      bool   // sync_replication_slots is on
	Feedback    bool   // hot_standby_feedback is on
	AgentCopies bool   // the agent has marked one of these two
	Slots       []Slot // without temporary ones
}

// Slot is a replication slot.
type Slot struct {
	Name     string
	Physical bool
	Valid    bool
	Active   bool
	Client   string // the application_name of the receiver that streams by it
	Failover bool
	Synced   bool // it began as a copy of a primary's slot

	Confirmed wal.LSN // how far its consumer has got; zero for a physical slot, and while it is being made
	Resting   bool    // nobody has used it for a second
	Streams   bool    // a WAL sender has it, and has caught up
	TwoPhase  bool
}

// tableSync matches the slots by which a subscription copies one table (ReplicationSlotNameForTablesync in
// tablesync.c).
var tableSync = pattern.New(`^pg_\d+_sync_\d+_\d+$`)

// IsForTableSync reports whether a slot ends as soon as its subscriber has copied a table.
func IsForTableSync(name string) bool { return tableSync.MatchString(name) }

// Supported reports whether the version copies logical slots to standbys. If not, the other fields are empty.
func (s State) Supported() bool { return s.Version >= query.SlotSyncMajor*10000 }

// RefusesMissing reports whether the setting may name only slots that exist, as before 17.7 and 18.1.
func (s State) RefusesMissing() bool { return s.Version < 170007 || s.Version == 180000 }

// CopiesTwoPhase reports whether the copy of a slot knows since when it decodes prepared transactions. Without that, a
// consumer can miss one after a failover.
func (s State) CopiesTwoPhase() bool { return s.Version >= 180000 }

// IsAdministrators reports whether the setting has a value that is not the agent's.
func (s State) IsAdministrators() bool { return s.Mark.IsUsers(s.Setting) }

// HasFailoverSlot reports whether there is a slot that the setting holds back.
func (s State) HasFailoverSlot() bool {
	return slices.ContainsFunc(s.Slots, func(s Slot) bool { return s.Failover })
}

// Slot returns the slot of that name.
func (s State) Slot(name string) (slot Slot, found bool) {
	if n := slices.IndexFunc(s.Slots, func(s Slot) bool { return s.Name == name }); n >= 0 {
		return s.Slots[n], true
	}
	return slot, false
}

const settingSQL = `
SELECT pg_catalog.current_setting('server_version_num'), pg_catalog.current_setting('` + Setting + `', true),
       EXISTS (SELECT FROM pg_catalog.pg_settings WHERE name = '` + Setting + `' AND source = 'command line'),
       pg_catalog.current_setting('` + MarkName + `', true),
       pg_catalog.current_setting('` + query.SlotLimitSetting + `', true),
       pg_catalog.current_setting('` + query.SlotSyncSetting + `', true) = 'on',
       pg_catalog.current_setting('` + query.FeedbackSetting + `') = 'on',
       pg_catalog.concat(pg_catalog.current_setting('` + query.MarkPrefix + query.SlotSyncSetting + `', true),
           pg_catalog.current_setting('` + query.MarkPrefix + query.FeedbackSetting + `', true)) <> ''`

const slotsSQL = `
SELECT s.slot_name, s.slot_type = 'physical', s.invalidation_reason IS NULL, s.active, r.application_name, s.failover,
    s.synced, coalesce(s.confirmed_flush_lsn, '0/0'),
    s.inactive_since < pg_catalog.now() - interval '1 s', s.two_phase, r.state = 'streaming'
FROM pg_catalog.pg_replication_slots AS s LEFT JOIN pg_catalog.pg_stat_replication AS r ON r.pid = s.active_pid
WHERE NOT s.temporary ORDER BY s.slot_name`

// Read asks a server.
func Read(ctx context.Context, conn *query.Conn) (s State, err error) {
	rows, err := conn.Rows(ctx, settingSQL, 8)
	if err != nil {
		return s, err
	}
	if len(rows) != 1 {
		return s, fmt.Errorf("the server gave %d rows, expected one", len(rows))
	}
	if s.Version, err = strconv.Atoi(rows[0][0]); err != nil || !s.Supported() {
		return s, err
	}
	s.Setting, s.Fixed, s.Copies = rows[0][1], rows[0][2] == "t", rows[0][5] == "t"
	s.Feedback, s.AgentCopies = rows[0][6] == "t", rows[0][7] == "t"
	s.Mark, s.NoLimit = query.Mark(rows[0][3]), !query.SlotsBounded(rows[0][4])
	rows, err = conn.Rows(ctx, slotsSQL, 11)
	for _, r := range rows {
		confirmed, err := wal.ParseLSN(r[7])
		if err != nil {
			return s, err
		}
		s.Slots = append(s.Slots, Slot{
			Name: r[0], Physical: r[1] == "t", Valid: r[2] == "t", Active: r[3] == "t", Client: r[4],
			Failover: r[5] == "t", Synced: r[6] == "t",
			Confirmed: confirmed, Resting: r[8] == "t", TwoPhase: r[9] == "t", Streams: r[10] == "t",
		})
	}
	return s, err
}

// ReadFiles is Read for a standby that accepts no connections. Of the slots it has only the names, and it takes each
// logical slot for one with failover=true.
func ReadFiles(ctx context.Context, i *pg.Instance) (s State, err error) {
	const version = "server_version_num"
	found, err := i.Settings(ctx, version)
	if err != nil {
		return s, err
	}
	if s.Version, err = strconv.Atoi(found[version]); err != nil || !s.Supported() {
		return s, err
	}
	if found, err = i.Settings(ctx, Setting, query.SlotLimitSetting); err != nil {
		return s, err
	}
	s.Setting, s.Fixed = found[Setting], i.SettingOverride(Setting) == "start_opts"
	auto, autoErr := settings.ReadAutoConf(i.Config())
	s.Mark = query.Mark(conftext.ValueIn(strings.Split(auto, "\n"), MarkName))
	s.NoLimit = !query.SlotsBounded(found[query.SlotLimitSetting])
	var logical []string
	logicalErr := runner.AsUser(i.Config().User, func() (err error) {
		logical, err = datadir.LogicalSlots(i.Config().DataDir)
		return err
	})
	names, err := i.SlotDirectories()
	for _, name := range names {
		s.Slots = append(s.Slots, Slot{Name: name, Failover: slices.Contains(logical, name)})
	}
	return s, errors.Join(autoErr, logicalErr, err)
}

// ErrNoPrimary means that a standby cascades, or that the virtual IP is on the standby itself.
var ErrNoPrimary = errors.New("primary_conninfo leads to a standby")

// ReadPrimary asks the server that a standby's primary_conninfo leads to. It fails if that is no primary.
func ReadPrimary(ctx context.Context, standby *pg.Instance) (State, error) {
	conn, err := connectPrimary(ctx, standby)
	if err != nil {
		return State{}, err
	}
	defer conn.Close()
	return Read(ctx, conn)
}

// AdvanceOnPrimary advances a slot of that server. PostgreSQL refuses if the slot is in use, or is further already.
func AdvanceOnPrimary(ctx context.Context, standby *pg.Instance, slot string, to wal.LSN) error {
	conn, err := connectPrimary(ctx, standby)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.AdvanceSlot(ctx, slot, to)
}

func connectPrimary(ctx context.Context, standby *pg.Instance) (*query.Conn, error) {
	conninfo, err := standby.Conninfo(ctx)
	if err != nil {
		return nil, err
	}
	conn, err := standby.ConnectRemote(ctx, conninfo)
	if err != nil {
		return nil, err
	}
	if inRecovery, err := conn.InRecovery(ctx); err != nil || inRecovery {
		conn.Close()
		return nil, cmp.Or(err, ErrNoPrimary)
	}
	return conn, nil
}
