package restart

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

func inOneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestPlansNameUnloggedTables(t *testing.T) {
	f := restartable(t)
	f.Unlogged = maybe.Answered(unlogged.List{})
	before := switchover.NewPlan(f.Survey, "n3")
	assert.Nil(t, before.Unlogged)
	assert.Empty(t, before.Loss)
	assert.Empty(t, commandtest.NotOK(before.Checks))

	f.Unlogged = maybe.Answered(commandtest.UnloggedTables("import", "a\n\x1b[2J"))
	const warning = `the switchover empties 2 unlogged relations: "app.public.import", "app.public.a\n\x1b[2J"`
	move := switchover.NewPlan(f.Survey, "n3")
	require.False(t, move.Refused)
	assert.Contains(t, inOneLine(switchover.View{Plan: move}.PlanText(console.Style{})), warning)
	text, err := json.Marshal(move)
	require.NoError(t, err)
	assert.Contains(t, string(text),
		`"emptied_unlogged":{"count":2,"relations":[{"database":"app","schema":"public","name":"import","kind":"table"}`)
	assert.Contains(t, move.Loss, `"app.public.import"`)

	assert.Contains(t, move.ChangedFrom(before), `more unlogged relations would be emptied: "app.public.import"`)
	assert.Empty(t, move.ChangedFrom(move))

	stays := planRestart(f, restartOptions{nodes: []string{"n2"}})
	assert.NotContains(t, View{restartPlan: stays}.PlanText(console.Style{}), "unlogged")
	assert.Nil(t, switchover.NewPlan(f.Survey, "n1").Unlogged, "n1 is the primary already")
}

func TestPlanWithManyAndUnknownUnloggedTables(t *testing.T) {
	var names []string
	for n := range unlogged.MaxListed {
		names = append(names, fmt.Sprint("t", n))
	}
	list := commandtest.UnloggedTables(names...)
	list.Count, list.Unanswered = 5000, []unlogged.Unanswered{{Database: "closed", Cause: "refused"}}
	f := restartable(t)
	f.Unlogged = maybe.Answered(list)
	move := switchover.NewPlan(f.Survey, "n3")
	require.False(t, move.Refused)
	text := inOneLine(switchover.View{Plan: move}.PlanText(console.Style{}))
	assert.Contains(t, text, `"app.public.t9" and 4990 more`)
	assert.Contains(t, text, `not all of them are known: 1 database could not be asked, "closed": refused`)

	f.Unlogged = maybe.Answered(commandtest.UnloggedTables("new"))
	assert.Empty(t, switchover.NewPlan(f.Survey, "n3").ChangedFrom(move), "the plan has said that there are more")
}
