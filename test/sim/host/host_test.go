package host

import (
	"context"
	"io/fs"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/test/sim/machine"
)

// onHost runs a test on a node that has booted. run starts a process, and lets a minute pass.
func onHost(t *testing.T, test func(h *Host, run func(func(context.Context, system.Host)) *machine.Process)) {
	t.Helper()
	synctest.Test(t, func(*testing.T) {
		w := machine.New(1, 1)
		defer w.Close()
		h := New(w, Config{})[0]
		h.node.Boot()
		test(h, func(main func(context.Context, system.Host)) *machine.Process {
			p := h.node.Start("test", func(p *machine.Process) int {
				main(p.Context(), h.For(p))
				return 0
			})
			w.Run(time.Minute)
			return p
		})
	})
}

func TestAPowerLossKeepsTheRecordAndEmptiesRun(t *testing.T) {
	onHost(t, func(h *Host, run func(func(context.Context, system.Host)) *machine.Process) {
		empty, stored := recordfile.Encode(election.Stored{}), election.Stored{LastSerial: 7}
		run(func(ctx context.Context, host system.Host) {
			assert.NoError(t, host.WriteFile("/run/a", []byte("a")))
			assert.NoError(t, host.RecordFile("r").Replace(ctx, empty, recordfile.Encode(stored)))
			assert.ErrorIs(t, host.RecordFile("r").Replace(ctx, empty, empty), recordfile.ErrChanged)
		})
		h.node.PowerOff()
		h.node.Boot()
		run(func(_ context.Context, host system.Host) {
			_, err := host.ReadFile("/run/a")
			assert.ErrorIs(t, err, fs.ErrNotExist)
			assert.False(t, host.RecordFile("r").IsCopied())
			found, err := host.RecordFile("r").Read()
			assert.NoError(t, err)
			assert.Equal(t, stored, found)
		})
	})
}

func TestALockEndsWithItsHolder(t *testing.T) {
	onHost(t, func(h *Host, run func(func(context.Context, system.Host)) *machine.Process) {
		holder := run(func(ctx context.Context, host system.Host) {
			_, err := host.TryLock("/run/lock")
			assert.NoError(t, err)
			<-ctx.Done()
		})
		assert.Equal(t, []Lock{{"lock", holder}}, h.Locks())
		run(func(_ context.Context, host system.Host) {
			_, err := host.TryLock("/run/lock")
			assert.ErrorIs(t, err, syscall.EWOULDBLOCK)
			assert.NoError(t, host.EndLockHolder("/run/lock", "test"))
		})
		assert.Empty(t, h.Locks())
	})
}

func TestAFullRunTakesOnlyOverwrites(t *testing.T) {
	onHost(t, func(h *Host, run func(func(context.Context, system.Host)) *machine.Process) {
		run(func(_ context.Context, host system.Host) {
			assert.NoError(t, host.WriteFile("/run/a", []byte("a")))
			h.RunFull = true
			assert.ErrorIs(t, host.ReplaceFile("/run/a", []byte("b")), syscall.ENOSPC)
			assert.NoError(t, host.OverwriteFile("/run/a", []byte("b")))
			assert.NoError(t, host.CreateFile("/run/b", []byte("b")))
		})
	})
}
