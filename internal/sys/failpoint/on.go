//go:build failpoint

package failpoint

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A test requests a failure with a file of one line: the step's name, what should happen, and optionally the action,
// because a demotion also passes through the steps of a start. The file is removed when the step is reached. Only root
// can write to resource-agents' directory.
const (
	file    = "/run/resource-agents/pgsqlms-failpoint"
	hitFile = file + ".hit"
)

// patience limits how long a step waits for its node to be killed.
const patience = time.Minute

// Hit marks the step of that name. If the file asks for "kill", it kills this action's process group. If it asks for
// "node", it reports that the step was reached, and waits until the node is killed or the test releases it.
func Hit(name string) {
	data, err := os.ReadFile(file)
	if err != nil {
		return
	}
	what := asked(string(data), name, os.Args)
	if what == "" || os.Remove(file) != nil {
		return
	}
	switch what {
	case "kill":
		say(name)
		_ = syscall.Kill(0, syscall.SIGKILL)
	case "node":
		say(name)
		hold()
	}
}

// asked returns what line requests at a step of the process with these arguments, or "" if it names another step or
// action.
func asked(line, name string, args []string) string {
	fields := strings.Fields(line)
	if len(fields) < 2 || len(fields) > 3 || fields[0] != name || !slices.Contains(names, name) {
		return ""
	}
	if len(fields) == 3 && (len(args) < 2 || args[1] != fields[2]) {
		return ""
	}
	return fields[1]
}

// hold waits until the node is killed or hitFile is removed. If the agents of two nodes reach the step at once, only
// one of the nodes is killed.
func hold() {
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		if _, err := os.Stat(hitFile); os.IsNotExist(err) {
			return
		}
	}
}

func say(name string) { _ = os.WriteFile(hitFile, []byte(name+"\n"), 0o600) }

// Names returns all steps, in the order of a start, a promotion, a demotion and a stop.
func Names() []string { return slices.Clone(names) }

var names = []string{
	"start-begin", "start-signal", "start-launched", "start-up", "start-nominate",
	"notify-vote", "vote-promised", "vote-halted", "notify-ballot", "notify-voted", "notify-aside", "notify-score",
	"promote-begin", "promote-hold", "promote-skipped", "promote-preferred", "promote-record",
	"promote-decided", "promote-told", "standby-down", "promote-writes",
	"monitor-scores", "monitor-score", "monitor-record", "monitor-list", "monitor-listed",
	"notify-checkpoint",
	"demote-begin", "demote-down", "demote-started", "demote-published",
	"stop-begin", "stop-down",
}
