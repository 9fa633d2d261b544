package check

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// sharedSetting is something that must be the same on all nodes, because a promoted node uses its own value.
type sharedSetting struct {
	Name  string
	of    func(query.Checkup) string // returns "" if unknown; nil to read the setting called name
	level diagnosis.Level
	why   string
	todo  string // the remedy, if it is not a single setting
}

// tooSmall is the reason why the settings in query.Report.Sizes must be equal.
const tooSmall = "once the node with the higher value is the primary, the others stop replaying, or do not start"

// SharedSettings lists what must be the same on all nodes. The time zone need not be: PostgreSQL stores absolute times.
// synchronous_standby_names has a check of its own.
var SharedSettings = []sharedSetting{
	{Name: "max_connections", level: diagnosis.LevelError, why: tooSmall},
	{Name: "max_locks_per_transaction", level: diagnosis.LevelError, why: tooSmall},
	{Name: "max_prepared_transactions", level: diagnosis.LevelError, why: tooSmall},
	{Name: "max_wal_senders", level: diagnosis.LevelError, why: tooSmall},
	{Name: "max_worker_processes", level: diagnosis.LevelError, why: tooSmall},
	{Name: "port", level: diagnosis.LevelError, why: "clients and standbys use the same port for the next primary"},
	{
		Name: "wal_level", of: walLevel, level: diagnosis.LevelWarning,
		why:  "logical replication ends with a failover to a node that has replica",
		todo: "set wal_level in postgresql.conf; then " + diagnosis.RestartOn(""),
	},
	{Name: "data_checksums", level: diagnosis.LevelWarning,
		why: "without them a node does not notice what its disk has damaged"},
	{Name: "ssl", level: diagnosis.LevelWarning,
		why: "clients that ask for encryption cannot connect after a failover"},
	{
		Name: "shared_preload_libraries", of: libraries, level: diagnosis.LevelWarning,
		why: "after a failover, what the databases need from them is missing",
		todo: "install the packages, and set shared_preload_libraries in postgresql.conf; then " +
			diagnosis.RestartOn(""),
	},
	{
		Name: "archiving", of: archiving, level: diagnosis.LevelWarning,
		why:  "the archive has a gap after a failover to a node that does not archive",
		todo: "set archive_mode and archive_command in postgresql.conf, on each node; then " + diagnosis.RestartOn(""),
	},
}

// walLevel returns wal_level for the comparison. It leaves out minimal, which is reported for each node anyway.
func walLevel(c query.Checkup) string {
	if level := c.Settings["wal_level"]; level != "minimal" {
		return level
	}
	return ""
}

// libraries returns shared_preload_libraries in a form that compares as a set.
func libraries(c query.Checkup) string {
	text, known := c.Settings["shared_preload_libraries"]
	if !known {
		return ""
	}
	names := strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' || r == '"' })
	slices.Sort(names)
	return console.OrNone(slices.Compact(names))
}

// archiving returns whether a node would archive as the primary. The command itself is not compared: it may name the
// node, or contain a password.
func archiving(c query.Checkup) string {
	mode, known := c.Settings["archive_mode"]
	command := c.Settings["archive_command"]
	switch {
	case !known:
		return ""
	case mode == "off":
		return "off"
	case command == "" && c.Settings["archive_library"] == "":
		return "without a command"
	}
	return "on"
}

// compareNodes compares the settings of the nodes with each other.
func (j *checker) compareNodes() {
	before := len(j.Cases)
	for _, one := range SharedSettings {
		j.compare(one)
	}
	j.sameSlot()
	j.sameName()
	answered := j.byValue(func(query.Checkup) string { return "yes" })["yes"]
	if len(j.Cases) == before && len(answered) > 1 {
		j.Pass(diagnosis.NodesCheck, "", diagnosis.WhoHas(answered)+
			" equal settings where they must be equal, and no two standbys share a slot or a name")
	}
}

// byValue groups the nodes that answered by the value that of returns, keeping their order.
func (j *checker) byValue(of func(query.Checkup) string) map[string][]string {
	found := map[string][]string{}
	for _, node := range j.DatabaseNodes() {
		if c, answered := j.checkup(node); answered {
			if value := of(c.Checkup); value != "" {
				found[value] = append(found[value], node)
			}
		}
	}
	return found
}

func (j *checker) compare(one sharedSetting) {
	of, todo := one.of, one.todo
	if of == nil {
		of, todo = func(c query.Checkup) string { return c.Settings[one.Name] }, j.settingToDo("", one.Name)
	}
	values := j.byValue(of)
	if one.level == diagnosis.LevelWarning || one.why == tooSmall { // these matter only after a promotion
		values = j.withoutNeverPrimary(values)
	}
	if len(values) < 2 || one.why == tooSmall && j.noneAbovePrimary(one.Name) {
		return
	}
	byNodes := slices.SortedFunc(maps.Keys(values), func(a, b string) int {
		return slices.Compare(values[a], values[b])
	})
	all := diagnosis.WhoHasEach(byNodes, values, "")
	j.Add(diagnosis.Code("nodes-differ-in-"+one.Name), diagnosis.Finding{
		Check: diagnosis.NodesCheck, Level: one.level,
		Found:    one.Name + ": " + strings.Join(all, ", "),
		Expected: "the same on all nodes: " + one.why,
		ToDo:     todo,
	})
}

// noneAbovePrimary reports whether no node has a higher value than the primary. notSmaller then already reports any
// difference.
func (j *checker) noneAbovePrimary(name string) bool {
	primary, answered := j.checkup(j.Primary)
	if !answered {
		return false
	}
	most := diagnosis.Number(primary.Settings[name])
	return !slices.ContainsFunc(j.DatabaseNodes(), func(node string) bool {
		c, answered := j.checkup(node)
		return answered && diagnosis.Number(c.Settings[name]) > most
	})
}

// sameSlot looks for standbys that would stream from the same slot, which only one of them can.
func (j *checker) sameSlot() {
	slots := j.byValue(func(c query.Checkup) string { return c.Settings[diagnosis.SlotSetting] })
	for _, slot := range slices.Sorted(maps.Keys(slots)) {
		nodes := slots[slot]
		if len(nodes) < 2 {
			continue
		}
		todo := make([]string, 0, len(nodes))
		for _, node := range nodes {
			if !strings.EqualFold(strings.ReplaceAll(node, "-", "_"), slot) {
				// the node that the slot is named after may keep it
				todo = append(todo, j.settingToDo(node, diagnosis.SlotSetting))
			}
		}
		j.Fail("slot-shared", diagnosis.NodesCheck, "",
			fmt.Sprintf("%s the same %s, %q", diagnosis.WhoHas(nodes), diagnosis.SlotSetting, slot),
			"a slot of its own for each: only one can stream by it, and the others wait", strings.Join(todo, "; "))
	}
}

// sameName looks for other servers that stream under a node's name. With synchronous replication they confirm commits
// that the node does not have.
func (j *checker) sameName() {
	primary := j.ReportOf(j.Primary)
	if primary == nil {
		return
	}
	const expected = "only the node's own standby: another one acknowledges commits in its name, which a promotion " +
		"of the node would then lose"
	for _, node := range j.DatabaseNodes() {
		var from []string
		for _, row := range primary.Standbys {
			address := row.Address
			if address == "" {
				address = "a socket of " + j.Primary
			}
			if strings.EqualFold(row.ApplicationName, node) && row.State == "streaming" &&
				!slices.Contains(from, address) {
				from = append(from, address)
			}
		}
		todo := "another application_name for the server that is not " + node +
			"; or keep it out by pg_hba.conf on every node"
		own := j.ReportOf(node)
		switch {
		case len(from) > 1:
			j.Fail("name-shared", diagnosis.NodesCheck, node,
				strconv.Itoa(len(from))+" standbys stream under the same name, from "+console.And(from), expected, todo)
		case len(from) == 1 && own != nil && own.UnprivilegedRole == "" && own.Receiver == nil:
			j.Fail("name-taken", diagnosis.NodesCheck, node,
				"it receives nothing, and another server streams under its name, from "+from[0], expected, todo)
		}
	}
}
