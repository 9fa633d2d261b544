package blackbox

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"
)

// TestMain makes this binary everything the scripts need: run under the name of a fake it is that fake, otherwise it
// is the test.
func TestMain(m *testing.M) {
	testscript.Main(suite{m}, map[string]func(){
		"attrd_updater":  fakeAttrdUpdater,
		"crm_attribute":  fakeCrmAttribute,
		"crm_mon":        fakeCrmMon,
		"crm_node":       fakeCrmNode,
		"pg_controldata": fakePgControldata,
		"pg_ctl":         fakePgCtl,
		"pg_waldump":     fakePgWaldump,
		"postgres":       fakePostgres,
		backendTitle:     fakeBackend,
		slotSyncTitle:    fakeBackend,
		hungChildName:    func() { time.Sleep(longestLife) },
	})
}

// suite builds the agent before the first test.
type suite struct{ m *testing.M }

func (s suite) Run() int {
	dir, err := os.MkdirTemp("", "pgsqlms-blackbox")
	if err == nil {
		// The system user must get through to the data directories.
		err = os.Chmod(dir, 0o711)
	}
	if err == nil {
		err = buildAgent(filepath.Join(dir, "pgsqlms"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cannot prepare the black-box tests:", err)
		return 1
	}
	defer os.RemoveAll(dir)
	suiteDir = dir
	adoptOrphans()
	// The scripts often wait. More of them at a time would slow the fakes down, and the agent gives those only seconds.
	if err := flag.Set("test.parallel", "4"); err != nil { // -parallel still counts
		fmt.Fprintln(os.Stderr, err)
	}
	return s.m.Run()
}

// suiteDir holds the agent, and the directory of each script. Its path is short, because it becomes part of the path of
// a Unix socket, which has room for 107 bytes.
var suiteDir string

func agentPath() string { return filepath.Join(suiteDir, "pgsqlms") }

func TestScripts(t *testing.T) { runScripts(t, "testdata") }

func runScripts(t *testing.T, dir string) { playScripts(t, dir, suiteDir, setUp) }

// playScripts has each script play in a directory of its own below the second one.
func playScripts(t *testing.T, dir, below string, setUp func(*testscript.Env) error) {
	require.NoError(t, noteSources())
	testscript.Run(t, testscript.Params{
		Dir:                dir,
		WorkdirRoot:        below,
		Setup:              setUp,
		Cmds:               scriptCommands,
		Condition:          condition,
		RequireUniqueNames: true,
	})
}
