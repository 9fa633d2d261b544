package newdata

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// slotState returns the beginning of a slot's file, as PostgreSQL writes it.
func slotState(name string, database, persistency uint32) []byte {
	var state []byte
	for _, n := range []uint32{slotMagic, 0xdeadbeef, 5, 200} {
		state = binary.NativeEndian.AppendUint32(state, n)
	}
	state = append(state, make([]byte, slotNameLength)...)
	copy(state[slotNameAt:], name)
	return binary.NativeEndian.AppendUint32(binary.NativeEndian.AppendUint32(state, database), persistency)
}

func TestTheSizeOfADataDirectoryLeavesItsLinksOut(t *testing.T) {
	dir, log, space, other := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	for place, size := range map[string]int{dir: 1, log: 20, space: 300, other: 4000} {
		require.NoError(t, os.WriteFile(filepath.Join(place, "file"), make([]byte, size), 0o600))
	}
	require.NoError(t, os.Mkdir(filepath.Join(dir, tablespaceDir), 0o700))
	for link, target := range map[string]string{walDir: log, tablespaceDir + "/16384": space, "log": other} {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, link)))
	}
	whole, changed := DataDirState{Exists: true}, DataDirState{Exists: true, Changed: true}
	require.NoError(t, whole.measure(t.Context(), dir, nil))
	require.NoError(t, changed.measure(t.Context(), dir, nil))
	require.Equal(t, []uint64{1, 1, 321}, []uint64{whole.Size, changed.Size, whole.Files.Bytes})
}

func TestALeftoverThatIsNoDirectoryIsNotInTheWay(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	require.NoError(t, os.WriteFile(file, []byte("text"), 0o600))
	require.NoError(t, os.Symlink(dir, link))
	var p DataDirState
	require.NoError(t, p.measure(t.Context(), "", []string{file, link}))
	require.Equal(t, DataDirState{Sized: true}, p)
	require.Error(t, p.measure(t.Context(), "", []string{file + "/below"}), "it cannot be examined")
	require.False(t, p.Sized)
}

// A slot whose state file cannot be parsed is listed with an unknown kind.
func TestOwnSlots(t *testing.T) {
	dir := t.TempDir()
	for name, state := range map[string][]byte{
		"physical": slotState("physical", 0, 0), "logical": slotState("logical", 16384, 0),
		"temporary": slotState("temporary", 0, 2), "being_made": slotState("being_made", 16384, 1),
		"another": slotState("one", 0, 0), "short": slotState("short", 0, 0)[:slotLastsAt],
		"longer_lasting": slotState("longer_lasting", 0, 3),
		"no_magic":       append([]byte{0, 0, 0, 0}, slotState("no_magic", 0, 0)[4:]...), "gone": nil,
		"new.tmp": slotState("new.tmp", 0, 0),
	} {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, "pg_replslot", name), 0o700))
		if state != nil {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "pg_replslot", name, "state"), state, 0o600))
		}
	}
	require.Equal(t, []OwnSlot{
		{"another", SlotUnknown}, {"gone", SlotUnknown}, {"logical", SlotLogical}, {"longer_lasting", SlotUnknown},
		{"no_magic", SlotUnknown}, {"physical", SlotPhysical}, {"short", SlotUnknown},
	}, slotsOf(dir))
	require.Empty(t, slotsOf(filepath.Join(dir, "none")))
}
