package commandtest

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
)

// HangingStorage simulates storage that hangs once still is set, until it is released or the test ends.
type HangingStorage struct {
	survey.Hanging
	Still atomic.Bool
	Stood chan struct{} // receives a value when a call blocks
	goes  chan struct{}
}

func NewHangingStorage(t *testing.T) *HangingStorage {
	h := &HangingStorage{Stood: make(chan struct{}, 1), goes: make(chan struct{})}
	t.Cleanup(h.GoOn)
	h.BeforeQuestion = func() {
		if !h.Still.Load() {
			return
		}
		select {
		case h.Stood <- struct{}{}:
		default:
		}
		<-h.goes
	}
	return h
}

func (h *HangingStorage) GoOn() {
	if h.Still.Swap(false) {
		close(h.goes)
	}
}

// InstanceOn returns an instance without a server on that storage.
func (h *HangingStorage) InstanceOn(t *testing.T, dir string) survey.Instance {
	t.Helper()
	me := runner.User{Name: "nobody", UID: uint32(os.Geteuid()), Home: dir}
	return survey.Instance{
		Instance: pg.New(pg.Config{BinDir: dir, PGData: dir, Host: dir, Port: 5432, User: me}),
		User:     me, DataDir: dir, BinDir: dir, Hanging: &h.Hanging,
	}
}

// NewHangingNode returns node n2 of a healthy cluster, with storage that hangs.
func NewHangingNode(t *testing.T) (FakeTools, *HangingStorage) {
	w := FakeTools{T: t, Dir: t.TempDir()}
	w.Write("mon", Capture(t, "healthy.mon.xml"))
	w.Write("cib", strings.NewReplacer(`name="pgdata"`, withSystemUser("nobody"), "/var/run/postgresql", w.Dir).
		Replace(Capture(t, "healthy.cib.xml")))
	w.Tool("crm_mon", `cat "$d/mon"`)
	w.Tool("cibadmin", `cat "$d/cib"`)
	w.Tool("crm_node", "echo n2")
	h := NewHangingStorage(t)
	h.Still.Store(true)
	return w, h
}
