package operator

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/probe"
)

func unloggedTables(names ...string) (l unlogged.List) {
	for _, name := range names {
		l.Count, l.Relations = l.Count+1, append(l.Relations, unlogged.Relation{Database: "app", Schema: "public", Name: name, Kind: "table"})
	}
	return l
}

func inOneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func TestPlansNameUnloggedTables(t *testing.T) {
	f := restartable(t)
	f.Unlogged = probe.Answered(unlogged.List{})
	before, restartBefore := planSwitchover(f.Survey, "n3"), planRestart(f, restartOptions{})
	assert.Nil(t, before.Unlogged)
	assert.Empty(t, notOK(before.Checks))

	f.Unlogged = probe.Answered(unloggedTables("import", "a\n\x1b[2J"))
	const warning = `the switchover empties 2 unlogged relations: "app.public.import", "app.public.a\n\x1b[2J"`
	move, restart := planSwitchover(f.Survey, "n3"), planRestart(f, restartOptions{})
	require.False(t, move.Refused)
	assert.Contains(t, inOneLine(switchoverView{switchoverPlan: move}.planText(console.Style{})), warning)
	assert.Contains(t, inOneLine(restartView{restartPlan: restart}.planText(console.Style{})), warning)
	text, err := json.Marshal(move)
	require.NoError(t, err)
	assert.Contains(t, string(text), `"emptied_unlogged":{"count":2,"relations":[{"database":"app","schema":"public","name":"import","kind":"table"}`)
	assert.Equal(t, move.Unlogged, restart.Unlogged)

	assert.Contains(t, move.changedFrom(before), `more unlogged relations would be emptied: "app.public.import"`)
	assert.Contains(t, restart.changedFrom(restartBefore), "more unlogged relations would be emptied")
	assert.Empty(t, move.changedFrom(move))

	stays := planRestart(f, restartOptions{nodes: []string{"n2"}})
	assert.Nil(t, stays.Unlogged)
	assert.NotContains(t, restartView{restartPlan: stays}.planText(console.Style{}), "unlogged")
	assert.Nil(t, planSwitchover(f.Survey, "n1").Unlogged, "n1 is the primary already")
}

func TestPlanWithManyAndUnknownUnloggedTables(t *testing.T) {
	var names []string
	for n := range unlogged.MaxListed {
		names = append(names, fmt.Sprint("t", n))
	}
	list := unloggedTables(names...)
	list.Count, list.Unanswered = 5000, []unlogged.Unanswered{{Database: "closed", Cause: "refused"}}
	f := restartable(t)
	f.Unlogged = probe.Answered(list)
	move := planSwitchover(f.Survey, "n3")
	require.False(t, move.Refused)
	text := inOneLine(switchoverView{switchoverPlan: move}.planText(console.Style{}))
	assert.Contains(t, text, `"app.public.t9" and 4990 more`)
	assert.Contains(t, text, `not all of them are known: 1 database could not be asked, "closed": refused`)

	f.Unlogged = probe.Answered(unloggedTables("new"))
	assert.Empty(t, planSwitchover(f.Survey, "n3").changedFrom(move), "the plan has said that there are more")
}

func TestSitePlansNameUnloggedTables(t *testing.T) {
	const loss = `the change of sites empties 1 unlogged relation: "app.public.import"`
	standby, active := lostSite(t, ""), siteFacts{Survey: healthyCluster(t)}
	standby.Unlogged = probe.Answered(unloggedTables("import"))
	active.Unlogged, active.Site = standby.Unlogged, standby.Site
	for _, plan := range []sitePlan{planSite(standby, siteOptions{}), planSite(active, siteOptions{address: "far", force: true})} {
		assert.Contains(t, siteSays(plan), loss)
		assert.NotNil(t, plan.Unlogged)
	}
	assert.Nil(t, planSite(standby, siteOptions{address: "other", force: true}).Unlogged, "it stays a standby site")
}
