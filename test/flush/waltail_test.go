//go:build lab

package flush

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
)

// firstPage returns the first page of a segment of PostgreSQL 15 with one empty record, and the end of that record.
func firstPage(start wal.LSN) ([]byte, wal.LSN) {
	const magic, isLong, pageHeader, recordHeader = 0xD110, 2, 40, 24
	page, order := make([]byte, walfile.PageSize), binary.NativeEndian
	order.PutUint16(page, magic)
	order.PutUint16(page[2:], isLong)
	order.PutUint64(page[8:], uint64(start))
	record := page[pageHeader:]
	order.PutUint32(record, recordHeader)
	order.PutUint32(record[20:], crc32.Checksum(record[:20], crc32.MakeTable(crc32.Castagnoli)))
	return page, start + pageHeader + recordHeader
}

func TestTheTailOfTheWALOutlastsAPowerLoss(t *testing.T) {
	const segment = 1 << 20
	disk := newDisk(t)
	file := disk.Path(wal.Position{Timeline: 1, LSN: segment}.SegmentFile(segment))
	page, end := firstPage(segment)
	require.NoError(t, os.WriteFile(file, page, 0o600))

	dir := walfile.Dir{Path: disk.Path("."), Segment: segment, History: wal.History{Timeline: 1}}
	flushed, err := dir.FlushTail(t.Context(), end)
	require.NoError(t, err)
	require.Equal(t, end, flushed)
	require.NoError(t, disk.PowerCycle(t.Context()))
	requireText(t, string(page), file)
}
