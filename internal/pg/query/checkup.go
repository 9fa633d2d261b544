package query

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/required"
	"pgsqlms/internal/pg/wal"
)

// Checkup is the part of an instance's configuration and state that decides whether replication and failover work.
type Checkup struct {
	Settings map[string]string // those that checkupSQL names, in the units of pg_settings
	// the file that sets each one, or start_opts; missing for defaults and if the role may not see it
	Places map[string]string
	Slots  []Slot

	CommitDefaults []SessionDefault // of synchronous_commit

	// Archiving is the segment that last failed to archive, if nothing was archived since. It is empty if archiving
	// works or is inactive, as on a standby, which keeps the statistics from its time as primary.
	Archiving string

	// Ahead is how far the server's clock is ahead of this machine's, negative if it is behind. Doubt is the margin of
	// error: half the round trip.
	Ahead, Doubt time.Duration
}

// Slot is a replication slot.
type Slot struct {
	Name     string
	Active   bool
	Logical  bool   // a standby cannot stream from it
	Failover bool   // copied to the standbys, since PostgreSQL 17
	Synced   bool   // copied from the primary by PostgreSQL itself; meaningless on a primary
	Retained uint64 // bytes of WAL that it keeps from being removed; 0 if it keeps none
	// see SlotStatusSQL: reserved, extended, unreserved, lost; empty before PostgreSQL 13, and where it keeps none
	Status string
	Reason string // invalidation_reason; empty before PostgreSQL 17, and where it is valid

	Temporary bool    // it ends with its session; a Synced one is not ready for use yet
	Confirmed wal.LSN // how far the consumer of a logical slot has read
	Restart   wal.LSN // from where it keeps WAL; zero if it keeps none
}

// SlotRemoved is the Reason of a slot that was invalidated because the server has removed its WAL.
const SlotRemoved = "wal_removed"

// Lost reports whether the slot has been invalidated.
func (s Slot) Lost() bool { return s.Status == SlotLost }

// Keeps reports whether the slot keeps the segment that ends at an LSN, and is within max_slot_wal_keep_size.
func (s Slot) Keeps(segmentEnd wal.LSN) bool {
	return s.Restart != 0 && s.Restart < segmentEnd && !s.Lost() && s.Status != "unreserved"
}

// LostWAL reports whether the slot was invalidated because its WAL is gone. Versions that know no other reason give
// none.
func (s Slot) LostWAL() bool { return s.Lost() && (s.Reason == "" || s.Reason == SlotRemoved) }

// SlotLost is the Status of an invalidated slot, which retains no WAL; see Reason. From SlotRefusedMajor on, nobody can
// stream from it.
const SlotLost = "lost"

// SlotRefusedMajor is the first version that refuses to stream from an invalidated slot. Earlier ones stream anyway
// (StartReplication in walsender.c).
const SlotRefusedMajor = 18

const slotsSQL = `
SELECT slot_name, active, pg_catalog.pg_wal_lsn_diff(
    CASE WHEN pg_catalog.pg_is_in_recovery() THEN pg_catalog.pg_last_wal_replay_lsn()
      ELSE pg_catalog.pg_current_wal_lsn() END, restart_lsn),
  ` + SlotStatusSQL + `, slot_type = 'logical', (pg_catalog.to_jsonb(s) ->> 'synced')::pg_catalog.bool,
  pg_catalog.to_jsonb(s) ->> 'invalidation_reason',
  (pg_catalog.to_jsonb(s) ->> 'failover')::pg_catalog.bool, temporary, confirmed_flush_lsn, restart_lsn
FROM pg_catalog.pg_replication_slots s ORDER BY slot_name`

// checkedSettings are those that a checkup has besides required.Settings and the recovery targets.
var checkedSettings = []string{
	"max_wal_senders", "wal_log_hints", "data_checksums", "wal_keep_size", "wal_keep_segments", "wal_segment_size",
	"max_slot_wal_keep_size", "restore_command", "primary_slot_name", "synchronous_standby_names", "synchronous_commit",
	"server_version", "archive_mode", "max_connections", "max_worker_processes", "max_prepared_transactions",
	"max_locks_per_transaction", "sync_replication_slots", "hot_standby_feedback", "synchronized_standby_slots",
	"allow_alter_system", "port", "ssl", "shared_preload_libraries", "archive_command", "archive_library",
	"listen_addresses",
}

func checkupSQL() string {
	names := slices.Concat(required.Names(required.Settings), datadir.RecoveryTargets, checkedSettings)
	return `
SELECT extract(epoch FROM pg_catalog.clock_timestamp());
SELECT name, setting, CASE source WHEN 'command line' THEN 'start_opts' ELSE sourcefile END FROM pg_catalog.pg_settings
WHERE name IN ('` + strings.Join(names, "', '") + `');
` + slotsSQL + `;
SELECT last_failed_wal FROM pg_catalog.pg_stat_archiver
WHERE (pg_catalog.current_setting('archive_mode') = 'always'
    OR pg_catalog.current_setting('archive_mode') = 'on' AND NOT pg_catalog.pg_is_in_recovery())
  AND last_failed_time > COALESCE(last_archived_time, '-infinity')`
}

// Checkup queries the server's settings, slots, archiver and clock.
func (c *Conn) Checkup(ctx context.Context) (Checkup, error) {
	asked := time.Now()
	tables, err := c.Query(ctx, checkupSQL())
	if err != nil {
		return Checkup{}, err
	}
	p, err := readCheckup(tables, asked, time.Now())
	if err == nil {
		p.CommitDefaults, err = c.sessionDefaults(ctx, CommitSetting)
	}
	return p, err
}

func readCheckup(tables [][]Row, asked, answered time.Time) (Checkup, error) {
	if len(tables) != 4 || len(tables[0]) != 1 {
		return Checkup{}, fmt.Errorf("the server gave %d results to a checkup, expected 4", len(tables))
	}
	p := Checkup{Settings: map[string]string{}, Places: map[string]string{}, Doubt: answered.Sub(asked) / 2}
	clock := UnixTime(tables[0][0], 0)
	if clock.IsZero() {
		return Checkup{}, fmt.Errorf("the server's clock is %q, expected a number of seconds", tables[0][0].Text(0))
	}
	p.Ahead = clock.Sub(asked.Add(p.Doubt))
	for _, r := range tables[1] {
		p.Settings[r.Text(0)] = r.Text(1)
		if place := r.Text(2); place != "" {
			p.Places[r.Text(0)] = place
		}
	}
	p.Slots = readSlots(tables[2])
	for _, r := range tables[3] {
		p.Archiving = r.Text(0)
	}
	return p, nil
}

func readSlots(rows []Row) (all []Slot) {
	for _, r := range rows {
		s := Slot{
			Name: r.Text(0), Active: r.Bool(1), Status: r.Text(3), Logical: r.Bool(4), Synced: r.Bool(5),
			Reason: r.Text(6), Failover: r.Bool(7), Temporary: r.Bool(8),
		}
		if n, err := strconv.ParseInt(r.Text(2), 10, 64); err == nil && n > 0 {
			s.Retained = uint64(n)
		}
		s.Confirmed, _ = wal.ParseLSN(r.Text(9)) // NULL for a physical slot
		s.Restart, _ = wal.ParseLSN(r.Text(10))  // NULL if it keeps no WAL
		all = append(all, s)
	}
	return all
}

// Slots queries the replication slots. It is a separate query because a role may lack only this privilege.
func (c *Conn) Slots(ctx context.Context) ([]Slot, error) {
	tables, err := c.Query(ctx, slotsSQL)
	if err == nil && len(tables) != 1 {
		err = fmt.Errorf("the server gave %d results, expected 1", len(tables))
	}
	if err != nil {
		return nil, err
	}
	return readSlots(tables[0]), nil
}
