package slots

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/volumes"
)

const gigabyte = 1 << 30

// roomOf returns the room on a disk of 1000 GB with PostgreSQL's defaults, whose reserve is 1 GB.
func roomOf(files, free uint64, slots ...query.Slot) room {
	return room{
		Files: files * gigabyte, Segment: 16 * megabyte, MaxSize: gigabyte, Slots: slots,
		disk: volumes.Space{Size: 1000 * gigabyte, Free: free * gigabyte},
	}
}

func TestTheLimitFollowsTheRoom(t *testing.T) {
	absent := query.Slot{Name: query.MemberSlot("n3"), Retained: 4 * gigabyte}
	lagging := query.Slot{Name: query.MemberSlot("n2"), Active: true, Retained: 4 * gigabyte}
	users := query.Slot{Name: "cdc", Logical: true}
	for name, c := range map[string]struct {
		room room
		want uint64
	}{
		"no slot":                   {roomOf(1, 20), 10},
		"the WAL has grown":         {roomOf(5, 16, absent), 10},
		"the tables have grown":     {roomOf(5, 4, absent), 4},
		"a full disk":               {roomOf(1, 0), 1},
		"a large disk":              {roomOf(1, 900), 64},
		"a connected standby lags":  {roomOf(5, 16, lagging), 14},
		"it lags on a small disk":   {roomOf(5, 2, lagging), 6},
		"a slot of the user's":      {roomOf(1, 900, absent, users), 900},
		"a lost slot of the user's": {roomOf(1, 20, query.Slot{Name: "cdc", Status: query.SlotLost}), 10},
		"the slot of a base backup": {roomOf(1, 20, query.Slot{Name: "pg_basebackup_7", Temporary: true}), 10},
	} {
		assert.Equal(t, c.want*gigabyte, c.room.limit(), name)
	}
}

func TestALargeMaxWALSizeDoesNotEndTheUsersSlot(t *testing.T) {
	r := roomOf(100, 200, query.Slot{Name: "cdc", Retained: 100 * gigabyte})
	r.MaxSize = 400 * gigabyte
	assert.EqualValues(t, 299*gigabyte, r.limit())
}

func TestTheLimitIsChangedOnlyWhenThatMatters(t *testing.T) {
	for name, c := range map[string]struct {
		inForce, kept uint64
		want          bool
	}{
		"none":                      {0, 0, true},
		"a little too high":         {110, 0, false},
		"a little too low":          {90, 0, false},
		"far too high":              {130, 0, true},
		"too low for a lagging one": {90, 80, true},
	} {
		r := roomOf(1, 100, query.Slot{Name: "cdc", Retained: c.kept * gigabyte})
		r.Limit = c.inForce * gigabyte
		assert.Equal(t, c.want, r.isLimitOutdated(), name)
	}
}
