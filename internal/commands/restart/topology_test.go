package restart

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

func TestRestartPlansOfUnequalNodes(t *testing.T) {
	const connections = "max_connections"
	ban := func(f *Facts, nodes ...string) { commandtest.BanRole(&f.Survey, nodes...) }
	keepOff := func(f *Facts, node string) {
		f.CIB.Locations = append(f.CIB.Locations, crm.Location{
			ID: "off", Resource: f.Resource.Clone, Node: node, Score: -crm.Infinity,
		})
		f.State.Instances = slices.DeleteFunc(f.State.Instances, func(i crm.Instance) bool {
			return i.Resource == f.Resource.Name && i.Node == node
		})
		f.Others[node] = commandtest.NoAnswer(commandtest.ErrConnRefused)
		commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) { r.Standbys = r.Standbys[:1] })
	}
	resize := func(f *Facts, size int, nodes ...string) {
		for _, node := range nodes {
			pendingOn(f, node, map[string]int{connections: size}, connections)
		}
	}
	delay := func(f *Facts) {
		commandtest.ChangeReport(&f.Survey, "n3", func(r *query.Report) { r.ApplyDelay = time.Hour })
	}
	decreased := func(ago time.Duration) func(*Facts) {
		return func(f *Facts) {
			delay(f)
			commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
				r.Sizes[connections], r.Started = 50, f.Taken.Add(-ago)
			})
			commandtest.ChangeReport(&f.Survey, "n2", func(r *query.Report) { r.Sizes[connections] = 50 })
			resize(f, 50, "n3")
			ban(f, "n3")
		}
	}
	all := []string{"n3", "n2", "n1"}
	for name, c := range map[string]struct {
		change  func(*Facts)
		want    []string
		target  string
		refusal string // the check that refuses
	}{
		"the best one is banned":   {func(f *Facts) { ban(f, "n2") }, all, "n3", ""},
		"a banned one is bigger":   {func(f *Facts) { ban(f, "n3"); resize(f, 200, "n3") }, all, "n2", ""},
		"all are banned":           {func(f *Facts) { ban(f, "n2", "n3") }, all, "", ""},
		"all are banned, all grow": {func(f *Facts) { ban(f, "n2", "n3"); resize(f, 200, all...) }, all, "", ""},
		"all are banned, one lags": {func(f *Facts) {
			ban(f, "n2", "n3")
			resize(f, 200, "n1", "n2")
		}, all, "", sizesCheck},
		"the others run none": {func(f *Facts) { ban(f, "n2"); keepOff(f, "n3") }, all[1:], "", ""},
		"delayed":             {delay, all, "n2", ""},
		"delayed, all shrink": {func(f *Facts) {
			delay(f)
			resize(f, 50, all...)
		}, []string{"n1", "n2"}, "", ""},
		"delayed, change is recent":   {decreased(time.Hour), []string{"n2", "n1"}, "n2", ""},
		"delayed, change is replayed": {decreased(2 * time.Hour), all, "n2", ""},
		"delayed, commits need it": {func(f *Facts) {
			delay(f)
			commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) {
				r.SynchronousStandbyNames = "ANY 2 (n1, n2, n3)"
			})
		}, all, "n2", "synchronous"},
	} {
		t.Run(name, func(t *testing.T) {
			f := restartable(t)
			c.change(&f)
			p := planRestart(f, restartOptions{})
			require.Equal(t, c.refusal != "", p.Refused, p.Checks)
			require.Equal(t, c.refusal != "", slices.ContainsFunc(p.Checks, func(f diagnosis.Finding) bool {
				return f.Check == c.refusal && f.Level == diagnosis.LevelError
			}))
			require.Equal(t, c.want, order(p))
			require.Equal(t, c.target, p.Target)
			require.Equal(t, c.target == "",
				slices.ContainsFunc(p.Instances, func(i instanceRestart) bool { return i.InPlace }))
		})
	}
}

func TestARestartOfUnequalNodesWaitsForNoDelayedStandbyToConfirm(t *testing.T) {
	f := restartable(t)
	require.Equal(t, 2, synchronousStandbys(f.Survey))
	var err error
	f.CIB, err = crm.ParseCIB(`<cib><configuration><nodes><node uname="n3"><instance_attributes>
		<nvpair name="pgsqld-apply-delay" value="1h0m0s"/></instance_attributes></node></nodes></configuration></cib>`)
	require.NoError(t, err)
	require.Equal(t, 1, synchronousStandbys(f.Survey))
}
