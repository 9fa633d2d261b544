package recordfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/sys/runner"
)

func newFile(t *testing.T) (f File, nothing, voted string) {
	dir := t.TempDir()
	r, err := election.ParseRecord("serial=3 timeline=1 node=n1 revision=2 sync=n1:1:n2")
	require.NoError(t, err)
	return File{Path: filepath.Join(dir, "lib/pgsqlms/r"), Copy: filepath.Join(dir, "run/r")},
		Encode(election.Stored{}), Encode(election.Stored{}.AfterSeeing(r).Voting(nil, "n2"))
}

func (f File) text(t *testing.T) string {
	t.Helper()
	s, err := f.Read()
	require.NoError(t, err)
	return Encode(s)
}

func TestWhatIsStoredOutlastsAReboot(t *testing.T) {
	f, nothing, voted := newFile(t)
	require.Equal(t, nothing, f.text(t))
	require.NoError(t, f.Replace(nothing, voted))
	require.NoError(t, os.RemoveAll(filepath.Dir(f.Copy)))
	assert.JSONEq(t,
		`{"record":"serial=3 timeline=1 node=n1 revision=2 sync=n1:1:n2","last_serial":3,"voted_for":{"n2":1}}`,
		f.text(t))
}

func TestAnotherWritersChangeIsNotUndone(t *testing.T) {
	f, nothing, voted := newFile(t)
	require.NoError(t, f.Replace(nothing, voted))
	require.ErrorIs(t, f.Replace(nothing, nothing), ErrChanged)
	lock, err := runner.TryLock(f.Path + ".lock")
	require.NoError(t, err)
	defer lock.Close()
	require.ErrorIs(t, f.Replace(voted, nothing), ErrChanged)
	assert.Equal(t, voted, f.text(t))
}

// If no new file can be created, the old one is overwritten in place. A directory in the way stands in for a full disk.
func TestTheFileIsOverwrittenWhereNoOtherCanBeMade(t *testing.T) {
	f, nothing, voted := newFile(t)
	require.NoError(t, f.Replace(nothing, nothing))
	require.NoError(t, os.MkdirAll(f.Path+".new/x", 0o755))
	require.NoError(t, f.Replace(nothing, voted))
	require.NoError(t, os.Remove(f.Copy))
	assert.Equal(t, voted, f.text(t))
}

func TestWhatWasNotFlushedIsNotRead(t *testing.T) {
	f, nothing, voted := newFile(t)
	require.NoError(t, os.MkdirAll(f.Path+".new/x", 0o755))
	require.Error(t, f.Replace(nothing, voted))
	require.NoError(t, os.WriteFile(f.Path, []byte(voted), 0o600)) // as by a write whose flush has failed
	assert.Equal(t, nothing, f.text(t))
}

func TestADamagedFileIsReportedAndReplaced(t *testing.T) {
	f, nothing, voted := newFile(t)
	require.NoError(t, os.MkdirAll(filepath.Dir(f.Path), 0o755))
	require.NoError(t, os.WriteFile(f.Path, []byte(voted[:20]), 0o600))
	_, err := f.Read()
	require.ErrorContains(t, err, f.Path)
	require.NoError(t, f.Replace(nothing, voted))
	assert.Equal(t, voted, f.text(t))
}
