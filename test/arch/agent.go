package arch

import (
	"path"
	"slices"
)

const (
	agentRoot = "internal/agent"
	agentTest = agentRoot + "/agenttest"
)

// agentFloors are the packages of the agent, from the bottom up. Each imports only from the floors below its own.
var agentFloors = [][]string{
	{"system", "reason", "timing", "parallel"},
	{"pacemaker"},
	{"action"},
	{"state", "validate"},
	{"attribute"},
	{"peers", "nodestatus", "clients", "crash/claim", "leftover", "server/replay"},
	{"server/template", "server/tablespace"},
	{"server"},
	{"score", "encryption"},
	{"record", "slots", "outsider", "follower"},
	{"judge", "promotion", "syncrep", "upstream", "crash", "archive", "subscription", "flaws"},
	{"diverge", "vote/ballot", "restart"},
	{"vote/hold", "primary"},
	{"vote"},
	{"standby"},
	{"assembly", "trace"},
	{".", "agenttest"}, // agenttest is for tests only: no package stands above it
}

// belowAgent are the other packages of ours that the agent's may import.
var belowAgent = []string{
	"internal/crm", "internal/election", "internal/ocf", "internal/pg", "internal/pg/hostlist", "internal/pg/logical",
	"internal/pg/readiness", "internal/pg/newdata", "internal/pg/restored", "internal/pg/route", "internal/pg/settings",
	"internal/pg/unlogged", "internal/pg/volumes", "internal/pg/wal", "internal/pg/walcopy", "internal/pgbouncer",
	"internal/resource/nodereport", "internal/resource/parameters", "internal/resource/topology",
	"internal/store/journal", "internal/store/recordfile", "internal/sys/background", "internal/sys/failpoint",
	"internal/sys/runner", "internal/virtualip", "metadata", "internal/pg/blocks", "internal/pg/follow",
	"internal/sys/gate",
}

// floorsBelow returns the packages on the floors below that of from. If from has no floor, it returns all, and false.
func floorsBelow(root string, floors [][]string, from string) (below []string, known bool) {
	for _, floor := range floors {
		if slices.ContainsFunc(floor, func(name string) bool { return path.Join(root, name) == from }) {
			return below, true
		}
		for _, name := range floor {
			below = append(below, path.Join(root, name))
		}
	}
	return below, false
}

// mayImportInAgent returns what a package of the agent may import, and whether it has a floor.
func mayImportInAgent(from string) (allowed []string, known bool) {
	below, known := floorsBelow(agentRoot, agentFloors, from)
	return append(below, belowAgent...), known
}

// neverInAgent returns what a package must do without, so that it reaches the machine through package system alone. The
// simulator would not see anything else.
func neverInAgent(from string) []string {
	if !within(from, agentRoot) || from == agentRoot+"/system" || from == agentTest {
		return nil
	}
	return []string{"os", "net", "syscall", "golang.org/x/sys"}
}
