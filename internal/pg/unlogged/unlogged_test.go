package unlogged

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

func TestScanFindsWhatARecoveryDeletes(t *testing.T) {
	dir := t.TempDir()
	wanted := []string{"16384", "16384.1", "16384_fsm", "16384_vm.2"}
	for _, name := range append([]string{"16384_init", "163840", "16384.bak", "16384_old", "t3_16384", "1259", "PG_VERSION"}, wanted...) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	found, err := scan(t.Context(), []string{t.TempDir(), dir, filepath.Join(dir, "dropped")})
	require.NoError(t, err)
	require.Len(t, found, 1)
	assert.ElementsMatch(t, wanted, found[0].files)
}

func TestOutdatedFiles(t *testing.T) {
	end, later := wal.LSN(0x1000), wal.LSN(0x1008)
	usable, standby := Kept{Any: true, End: wal.Position{Timeline: 2, LSN: end}}, pg.Status{InRecovery: true, Replay: &end}
	assert.False(t, Kept{}.IsOutdated(pg.Status{}))
	assert.False(t, usable.IsOutdated(standby))
	assert.False(t, usable.IsOutdated(pg.Status{InRecovery: true}))
	assert.False(t, Kept{Any: true, Moving: true}.IsOutdated(standby), "a promotion that has outlasted its action")
	assert.True(t, usable.IsOutdated(pg.Status{InRecovery: true, Replay: &later}))
	assert.True(t, usable.IsOutdated(pg.Status{}))
	assert.True(t, Kept{Any: true}.IsOutdated(standby))
}

func TestPrewarmSkipsUnloggedRelations(t *testing.T) {
	dir := t.TempDir()
	found := []database{{dir: "base/5", files: []string{"16384", "16384_vm"}}}
	require.NoError(t, keepFromPrewarm(dir, found), "without the extension")
	path := filepath.Join(dir, prewarmFile)
	require.NoError(t, os.WriteFile(path, []byte("<<4>>\n5,1663,16384,0,0\n5,1663,1259,0,3\n5,1663,16384,2,0\n6,1663,16384,0,0\n"), 0o600))
	require.NoError(t, keepFromPrewarm(dir, found))
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, "<<2>>\n5,1663,1259,0,3\n6,1663,16384,0,0\n", string(text))
}

// Block numbers go on from one segment to the next. A damaged page stays damaged, and an unused one unused.
func TestResetOfAnIndex(t *testing.T) {
	const size = 8192
	used := func(block uint32) page {
		p := make(page, size)
		binary.NativeEndian.PutUint16(p[specialAt:], size-gistSpecialSize)
		binary.NativeEndian.PutUint16(p[size-2:], gistPageID)
		putLSN(p, 50000)
		putLSN(p[p.special():], 40000)
		p.setChecksum(p.checksum(block))
		return p
	}
	damaged, path := used(3), filepath.Join(t.TempDir(), "16384")
	damaged[100]++
	require.NoError(t, os.WriteFile(path, slices.Concat(used(0), make(page, size)), 0o600))
	require.NoError(t, os.WriteFile(path+".1", slices.Concat(used(2), damaged), 0o600))
	require.NoError(t, resetIndex(path, size))

	first, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, make([]byte, size), first[size:])
	second, err := os.ReadFile(path + ".1")
	require.NoError(t, err)
	p, damaged := page(second[:size]), page(second[size:])
	assert.EqualValues(t, builtLSN, binary.NativeEndian.Uint32(p[4:]))
	assert.Zero(t, binary.NativeEndian.Uint64(p[p.special():]))
	assert.Equal(t, p.checksum(2), p.storedChecksum())
	assert.NotEqual(t, damaged.checksum(3), damaged.storedChecksum())
}
