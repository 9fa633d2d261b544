package agent

import (
	"os"
	"strings"
	"testing"
)

// TestMain exits at once if the agent has started this binary as a background process, which would otherwise run all
// tests again. PostgreSQL may run it as a hook.
func TestMain(m *testing.M) {
	if code, asked := RunHook(os.Args[1:], os.Stderr); asked {
		os.Exit(code)
	}
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(0)
	}
	os.Exit(m.Run())
}
