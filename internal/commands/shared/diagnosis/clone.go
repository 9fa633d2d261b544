package diagnosis

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const notifyOff Code = "notify-off"

// CheckClone checks the clone's meta attributes, under their old and new names.
func (j *Collector) CheckClone() {
	r := j.Resource
	j.Verify("clone-not-promotable", r.Promotable(), Finding{
		Check: "promotable", Level: LevelError,
		Found:    "promotable=" + console.OrUnset(r.Meta["promotable"]),
		Expected: "a promotable clone",
		ToDo:     ManualSetup,
	})
	meta := func(name string) string {
		return fmt.Sprintf("crm_resource --meta -r %s -p %s -v ", shell.Word(r.TopLevelName()), shell.Word(name))
	}
	notify := strings.ToLower(r.Meta["notify"])
	j.Verify(notifyOff, ocf.IsTrue(notify), Finding{
		Check: "notify", Level: LevelError,
		Found:    "notify=" + console.OrUnset(notify),
		Expected: "true: without it there is no vote before a promotion",
		ToDo:     meta("notify") + "true",
	})
	for _, names := range [][]string{
		{"promoted-max", "master-max"}, {"promoted-node-max", "master-node-max"}, {"clone-node-max"},
	} {
		for _, name := range names {
			if value := r.Meta[name]; value != "" || name == names[0] {
				j.Verify(Code(names[0]), value == "" || value == "1", Finding{
					Check: names[0], Level: LevelError,
					Found:    name + "=" + console.OrUnset(value),
					Expected: "1",
					ToDo:     meta(name) + "1",
				})
			}
		}
	}
	if unique := r.Meta["globally-unique"]; ocf.IsTrue(unique) {
		j.Fail("globally-unique", "globally-unique", "", "globally-unique="+unique,
			"not set: the instances are copies of one", meta("globally-unique")+"false")
	}
	if most := r.Meta["clone-max"]; most != "" && Number(most) < len(j.DatabaseNodes()) {
		j.Warn("clone-max", "clone-max", "", "clone-max="+most, fmt.Sprintf("not set, or one a node: there are %d",
			len(j.DatabaseNodes())), fmt.Sprintf("%s%d", meta("clone-max"), len(j.DatabaseNodes())))
	}
	if threshold := j.CIB.MigrationThreshold(r); threshold == 0 || threshold >= crm.Infinity {
		j.Warn("no-migration-threshold", "migration-threshold", "", "migration-threshold not set",
			"a number, such as 5: without one, Pacemaker restarts a failing primary in place forever, and promotes "+
				"no other node",
			meta("migration-threshold")+"5")
	}
	for _, node := range j.NodeNames() {
		if why := j.KeptOffBy(node); why != "" && (node != j.Node || j.NoInstance) {
			j.Pass("nodes", node, "runs no PostgreSQL, and is not checked: "+why)
		}
	}
}

// Number parses an integer, and returns zero for anything else.
func Number(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}

// RecommendedOp returns an operation as the meta-data recommend it.
func RecommendedOp(a metadata.Action) crm.Op {
	seconds := func(d time.Duration) string {
		if d == 0 {
			return ""
		}
		return fmt.Sprintf("%ds", int(d.Seconds()))
	}
	return crm.Op{Name: a.Name, Role: crm.Role(a.Role), Timeout: seconds(a.Timeout), Interval: seconds(a.Interval)}
}
