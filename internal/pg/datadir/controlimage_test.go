package datadir

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// imageWith returns a pg_control with so many bytes of fields, which has p at each offset.
func imageWith(size int, p wal.Position, offsets ...int) controlImage {
	c := make(controlImage, ControlSize)
	for _, at := range offsets {
		binary.NativeEndian.PutUint64(c[at:], uint64(p.LSN))
		binary.NativeEndian.PutUint32(c[at+8:], uint32(p.Timeline))
	}
	binary.NativeEndian.PutUint32(c[size:], checksum(c[:size]))
	return c
}

func TestControlFileIsChangedOnlyIfItsLayoutIsCertain(t *testing.T) {
	old, raised := wal.Position{Timeline: 2, LSN: 0x1000100}, wal.Position{Timeline: 2, LSN: 0x3000200}
	for size, offset := range map[int]int{288: 136, 308: 144} {
		changed, err := imageWith(size, old, offset).withMinRecovery(old, raised.LSN)
		require.NoError(t, err)
		assert.Equal(t, imageWith(size, raised, offset), changed)
	}

	damaged := imageWith(288, old, 136)
	damaged[200]++
	for name, c := range map[string]controlImage{
		"a wrong checksum":     damaged,
		"another value":        imageWith(288, raised, 136),
		"the value twice":      imageWith(288, old, 40, 136),
		"more than one sector": imageWith(atomicSize, old, 136),
		"zeros":                make(controlImage, ControlSize),
	} {
		_, err := c.withMinRecovery(old, raised.LSN)
		assert.ErrorIs(t, err, errControlLayout, name)
	}
}
