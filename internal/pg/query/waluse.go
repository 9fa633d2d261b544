package query

import (
	"context"
	"fmt"
	"strconv"
	"time"
)

// WALUse says what takes up the space in pg_wal, and what limits that. Sizes are in bytes. It needs PostgreSQL 13.
type WALUse struct {
	Files   uint64 // all files of pg_wal, the recycled ones included
	Segment uint64 // wal_segment_size
	MaxSize uint64 // max_wal_size
	Limit   uint64 // max_slot_wal_keep_size; zero for none
	Keep    uint64 // wal_keep_size
	Slots   []Slot

	IdleTimeout time.Duration // idle_replication_slot_timeout; zero for none, and before PostgreSQL 18
}

const walUseSQL = `
SELECT (SELECT pg_catalog.sum(size) FROM pg_catalog.pg_ls_waldir()),
       pg_catalog.pg_size_bytes(pg_catalog.current_setting('wal_segment_size')),
       pg_catalog.pg_size_bytes(pg_catalog.current_setting('max_wal_size')),
       GREATEST(pg_catalog.pg_size_bytes(pg_catalog.current_setting('` + SlotLimitSetting + `')), 0),
       pg_catalog.pg_size_bytes(pg_catalog.current_setting('` + KeepSizeSetting + `')),
       extract(epoch FROM pg_catalog.current_setting('idle_replication_slot_timeout', true)::pg_catalog.interval);` +
	slotsSQL

// WALUse queries that in one round trip.
func (c *Conn) WALUse(ctx context.Context) (u WALUse, err error) {
	tables, err := c.Query(ctx, walUseSQL)
	if err != nil {
		return u, err
	}
	r, err := only(tables[0], 6)
	if err != nil {
		return u, err
	}
	for n, size := range []*uint64{&u.Files, &u.Segment, &u.MaxSize, &u.Limit, &u.Keep} {
		if *size, err = strconv.ParseUint(r.Text(n), 10, 64); err != nil {
			return u, fmt.Errorf("the size of the WAL: %w", err)
		}
	}
	if timeout := duration(r, 5); timeout != nil {
		u.IdleTimeout = *timeout
	}
	u.Slots = readSlots(tables[1])
	return u, nil
}
