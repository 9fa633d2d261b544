package unlogged

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

func TestScanFindsWhatARecoveryDeletes(t *testing.T) {
	dir := t.TempDir()
	wanted := []string{"16384", "16384.1", "16384_fsm", "16384_vm.2"}
	for _, name := range append([]string{"16384_init", "163840", "16384.bak", "16384_old", "t3_16384", "1259",
		"PG_VERSION"}, wanted...) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	found, err := scan(t.Context(), []string{t.TempDir(), dir, filepath.Join(dir, "dropped")})
	require.NoError(t, err)
	require.Len(t, found, 1)
	assert.ElementsMatch(t, wanted, found[0].files)
}

func TestOutdatedFiles(t *testing.T) {
	end, later := wal.LSN(0x1000), wal.LSN(0x1008)
	usable, standby := Kept{Any: true, End: wal.Position{Timeline: 2, LSN: end}}, query.Status{
		InRecovery: true, Replay: &end,
	}
	assert.False(t, Kept{}.IsOutdated(query.Status{}))
	assert.False(t, usable.IsOutdated(standby))
	assert.False(t, usable.IsOutdated(query.Status{InRecovery: true}))
	assert.False(t, Kept{Any: true, Moving: true}.IsOutdated(standby), "a promotion that has outlasted its action")
	assert.True(t, usable.IsOutdated(query.Status{InRecovery: true, Replay: &later}))
	assert.True(t, usable.IsOutdated(query.Status{}))
	assert.True(t, Kept{Any: true}.IsOutdated(standby))
}

func TestPrewarmSkipsUnloggedRelations(t *testing.T) {
	dir := t.TempDir()
	found := []database{{dir: "base/5", files: []string{"16384", "16384_vm"}}}
	require.NoError(t, keepFromPrewarm(dir, found), "without the extension")
	path := filepath.Join(dir, prewarmFile)
	require.NoError(t, os.WriteFile(path,
		[]byte("<<4>>\n5,1663,16384,0,0\n5,1663,1259,0,3\n5,1663,16384,2,0\n6,1663,16384,0,0\n"), 0o600))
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
	require.NoError(t, resetIndex(t.Context(), path, size))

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

func writeFile(t *testing.T, path string, content []byte) {
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(t, os.WriteFile(path, content, 0o600))
}

func TestNoFileOfANewerVersionIsKept(t *testing.T) {
	dir := t.TempDir()
	i := pg.New(pg.Config{PGData: dir, User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}})
	writeFile(t, filepath.Join(dir, "PG_VERSION"), []byte(strconv.Itoa(walfile.NewestMajor+1)+"\n"))
	writeFile(t, filepath.Join(dir, "base/5/16384"), nil)
	_, err := Keep(t.Context(), i)
	require.NoError(t, err, "without unlogged relations")

	writeFile(t, filepath.Join(dir, "base/5/16384"+initFork), nil)
	needsHook, err := Keep(t.Context(), i)
	require.ErrorIs(t, err, walfile.ErrNewerVersion)
	assert.False(t, needsHook)
}

func TestNoFileIsMovedBackIfAGiSTIndexTakesTooLong(t *testing.T) {
	const size = 8192
	root := make(page, size)
	binary.NativeEndian.PutUint16(root[specialAt:], size-gistSpecialSize)
	binary.NativeEndian.PutUint16(root[specialAt+2:], size) // pd_pagesize_version
	binary.NativeEndian.PutUint16(root[size-2:], gistPageID)
	dataDir := t.TempDir()
	dir := filepath.Join(dataDir, "base/5")
	writeFile(t, filepath.Join(dir, "16384"+initFork), root)
	writeFile(t, filepath.Join(dir, keptDir, "16384"), root)
	writeFile(t, filepath.Join(dataDir, noteFile), nil)

	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	require.ErrorIs(t, note{Files: 1}.restore(ctx, dataDir, []string{dir}), context.DeadlineExceeded)
	for _, path := range []string{
		filepath.Join(dir, "16384"), filepath.Join(dataDir, noteFile), filepath.Join(dataDir, movingFile),
	} {
		assert.NoFileExists(t, path)
	}
}
