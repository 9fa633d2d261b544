package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
)

// The old primary must be able to follow the target, whatever its next start brings.
func TestASwitchoverLeavesAStandbyThatCanStart(t *testing.T) {
	for name, c := range map[string]struct {
		from, target int
		pending      bool
		next         int // 0 is not told
		todo         string
	}{
		"equal": {from: 100, target: 100},
		"smaller after the next start": {from: 100, target: 100, pending: true, next: 50,
			todo: "pgsqlms restart --pending"},
		"changed a moment ago": {from: 100, target: 100, pending: true,
			todo: "run the command again; if n1 runs PAF, install pgsqlms there"},
		"smaller already, and the target is not": {from: 50, target: 100,
			todo: "set max_connections to the same on all nodes, then pgsqlms restart --pending"},
		"bigger on the target, and soon here too": {from: 100, target: 200, pending: true, next: 200},
		"bigger here": {from: 200, target: 100},
	} {
		f := healthy(t)
		f.report("n1", func(r *query.Report) {
			r.Sizes = map[string]int{"max_connections": c.from}
			if c.pending {
				r.PendingRestart = []string{"max_connections"}
			}
		})
		f.report("n3", func(r *query.Report) { r.Sizes = map[string]int{"max_connections": c.target} })
		if c.next > 0 {
			f.Next = maybe.Answered(map[string]pg.NextStart{"n1": {Sizes: map[string]int{"max_connections": c.next}}})
		}
		var todo string
		judged, _ := switchover.Diagnose(f.Survey, "n3")
		for _, one := range judged.Select(func(one diagnosis.Case) bool {
			return one.Code == "shrinks" && one.StopsSwitchover("n1", "n3")
		}) {
			todo += one.ToDo
		}
		assert.Equal(t, c.todo, todo, name)
	}
}
