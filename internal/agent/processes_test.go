package agent

import (
	"context"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/commands"
	"pgsqlms/internal/sys/background"
)

func TestEachProcessIsRunByTheAgentOrByACommand(t *testing.T) {
	for _, p := range processes() {
		isElsewhere := commands.Knows([]string{string(p.name)}) || p.name == background.HoldLease // main runs that
		assert.NotEqual(t, p.run != nil || p.unbounded != nil, isElsewhere, p.name)
	}
}

func TestTheManualListsAllProcesses(t *testing.T) {
	page, err := os.ReadFile("../../docs/dev/architecture.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Processes of the agent")
	section, _, _ = strings.Cut(section, "\n## ")
	var listed, all []background.Name
	for _, cell := range regexp.MustCompile("(?m)^\\| `(.*?)` \\|").FindAllStringSubmatch(section, -1) {
		for name := range strings.SplitSeq(cell[1], "`, `") {
			listed = append(listed, background.Name(name))
		}
	}
	for _, p := range processes() {
		all = append(all, p.name)
	}
	assert.ElementsMatch(t, all, listed)
}

// heldUpReplay is a standby whose replay waits for a reader.
type heldUpReplay struct {
	system.Postgres
	cleared bool
}

func (h *heldUpReplay) ClearReplay(_ context.Context, clientsWait func() bool) (int, error) {
	h.cleared = clientsWait()
	return 0, nil
}

func TestTheFollowerEndsTheReadersOfAStandbyThatCommitsNeed(t *testing.T) {
	for standby, want := range map[string]bool{"b": true, "a": false} {
		a, cluster := agenttest.WithoutServer(t)
		db := &heldUpReplay{Postgres: a.DB}
		a.DB = db
		a.Wire()
		agenttest.NextAction(a, "monitor")
		cluster.Record = "serial=1 timeline=2 node=c sync=c:1:" + standby
		_, err := actionsOn(a.Parts).followNewPrimary(t.Context())
		require.NoError(t, err)
		assert.Equal(t, want, db.cleared, "commits wait for %s", standby)
	}
}
