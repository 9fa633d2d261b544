package datadir

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestTimelinesOfASegment(t *testing.T) {
	names := []string{
		"000000020000000000000003", "000000010000000000000003", "00000004000000000000000300",
		"000000050000000000000004",
		"000000060000000000000003.partial", "00000007.history", "archive_status", "0000000a0000000000000003",
	}
	require.Equal(t, []wal.Timeline{1, 2}, timelinesOfSegment(names, "0000000000000003"))
	require.Equal(t, []wal.Timeline{5}, timelinesOfSegment(names, "0000000000000004"))
	require.Empty(t, timelinesOfSegment(names, "0000000000000005"))
	require.Empty(t, timelinesOfSegment(names, ""))
}
