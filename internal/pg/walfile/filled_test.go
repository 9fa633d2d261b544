package walfile

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

// After the end of the WAL a file has zeros, or pages from before it was recycled.
func TestFilled(t *testing.T) {
	for _, segment := range []uint64{1 << 20, 16 << 20, 1 << 30} {
		for _, filled := range []uint64{PageSize, segment / 2, segment - PageSize, segment} {
			for _, recycled := range []bool{false, true} {
				file := wal.LSN(3 * segment)
				r := &recordReader{segment: segment, page: func(at wal.LSN) ([]byte, error) {
					page := make([]byte, PageSize)
					if at == file {
						binary.NativeEndian.PutUint16(page[2:], pageIsLong)
					}
					if uint64(at-file) < filled {
						binary.NativeEndian.PutUint64(page[8:], uint64(at))
					} else if recycled {
						binary.NativeEndian.PutUint64(page[8:], uint64(at)-segment)
					}
					return page, nil
				}}
				assert.Equal(t, filled, r.filled(file), "segment %d, recycled %t", segment, recycled)
			}
		}
	}
}
