package setup

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// joinedCluster has the nodes n1 to n3, and the primary on n1.
type joinedCluster struct {
	constraints, params string
	report              query.Report
	silent, noCIB       error
	beforeApply         func()
}

func newJoinedCluster(nodes ...string) *joinedCluster {
	c := &joinedCluster{report: query.Report{End: wal.Position{LSN: 50 << 30}}, beforeApply: func() {}}
	for _, node := range nodes {
		c.constraints += crm.Join("db", node).XML
	}
	return c
}

func (c *joinedCluster) CIB(context.Context) (crm.CIB, error) {
	if c.noCIB != nil {
		return crm.CIB{}, c.noCIB
	}
	return crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
		<node id="3" uname="n3"/></nodes><resources><clone id="db">
		<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms">
		<instance_attributes id="p">` + c.params + `</instance_attributes>
		</primitive></clone></resources><constraints>` + c.constraints +
		`</constraints></configuration></cib>`)
}

func (c *joinedCluster) State(context.Context) (crm.State, error) {
	return crm.ParseState(`<pacemaker-result><summary/><nodes><node name="n1" online="true"/></nodes><resources>
		<clone id="db"><resource id="pgsqld" role="Promoted" active="true"><node name="n1"/></resource></clone>
		</resources></pacemaker-result>`)
}

func (c *joinedCluster) Apply(_ context.Context, change crm.Change) error {
	before := c.beforeApply
	c.beforeApply = func() {}
	before()
	c.constraints += change.XML
	return nil
}

func (c *joinedCluster) DeleteLocation(_ context.Context, id string) error {
	c.constraints = strings.Replace(c.constraints, crm.Join("db", strings.TrimPrefix(id, "db-joined-by-")).XML, "", 1)
	return nil
}

func (c *joinedCluster) has(node string) bool {
	return strings.Contains(c.constraints, crm.JoinedID("db", node))
}

func (c *joinedCluster) connects(node, state string) {
	c.report.Standbys = []query.StandbyReport{{ApplicationName: node, State: state}}
}

// admission returns that of a node which has this much WAL to replay.
func (c *joinedCluster) admission(node string, backlog wal.LSN) *admission {
	return &admission{
		cluster: c, resource: "pgsqld", node: node,
		askPrimary:  func(context.Context, string) (query.Report, error) { return c.report, c.silent },
		replayStart: func(context.Context) (wal.LSN, error) { return c.report.End.LSN - backlog, nil },
	}
}

const longBacklog = 40 << 30

func TestAThirdNodeIsNotAdmittedWhileCommitsWouldHang(t *testing.T) {
	param := func(name, value string) string { return `<nvpair id="v" name="` + name + `" value="` + value + `"/>` }
	for name, end := range map[string]func(*joinedCluster){
		"n2 streams":    func(c *joinedCluster) { c.connects("n2", "streaming") },
		"n2 is removed": func(c *joinedCluster) { _ = c.DeleteLocation(t.Context(), crm.JoinedID("db", "n2")) },
		"sync=prefer":   func(c *joinedCluster) { c.params = param("sync", "prefer") },
	} {
		c := newJoinedCluster("n1", "n2")
		a := c.admission("n3", longBacklog)
		missing, fatal := a.try(t.Context())
		require.ErrorContains(t, missing, "pgsqlms remove --resource pgsqld n2")
		require.ErrorAs(t, fatal, new(plan.Headway), "it says why it waits")
		for _, still := range []func(){
			func() { c.connects("n2", "catchup") },
			func() { c.connects("outsider", "streaming") },
			func() { c.connects("n2", "streaming"); c.silent, a.toldUnknown = io.EOF, true },
			func() { c.silent, c.noCIB = nil, io.EOF },
			func() { c.noCIB, c.params = nil, param("sync_standbys", "ANY 2 (*)") },
		} {
			still()
			missing, fatal = a.try(t.Context())
			require.Error(t, missing)
			require.NoError(t, fatal)
			require.False(t, c.has("n3"))
		}
		c.params, c.report.Standbys = "", nil
		end(c)
		missing, fatal = a.try(t.Context())
		assert.Equal(t, []any{nil, nil, true}, []any{missing, fatal, c.has("n3")}, name)
	}
}

func TestAPassingErrorHidesNoRemedyAndFailsNoJoin(t *testing.T) {
	c := newJoinedCluster("n1", "n2")
	a := c.admission("n3", longBacklog)
	for _, c.noCIB = range []error{io.EOF, nil} {
		_, fatal := a.try(t.Context())
		require.ErrorAs(t, fatal, new(plan.Headway))
	}
	c.connects("n2", "streaming")
	c.beforeApply = func() { c.noCIB = io.EOF }
	_, fatal := a.try(t.Context())
	require.ErrorAs(t, fatal, new(plan.Headway), "it says what it could not check")
	missing, fatal := a.try(t.Context())
	assert.Equal(t, []any{nil, nil, true}, []any{missing, fatal, c.has("n3")})
}

func TestANodeThatStreamsSoonIsAdmittedBesideALostStandby(t *testing.T) {
	c := newJoinedCluster("n1", "n2")
	missing, fatal := c.admission("n3", 32<<20).try(t.Context())
	assert.Equal(t, []any{nil, nil, true}, []any{missing, fatal, c.has("n3")})
}

func TestOfTwoSimultaneousJoinsTheLaterWaits(t *testing.T) {
	c := newJoinedCluster("n1")
	c.beforeApply = func() { _, _ = c.admission("n3", longBacklog).try(t.Context()) }
	missing, _ := c.admission("n2", longBacklog).try(t.Context())
	require.ErrorContains(t, missing, "wait until n3 streams")
	assert.Equal(t, []bool{false, true}, []bool{c.has("n2"), c.has("n3")})

	c = newJoinedCluster("n1", "n3", "n2") // the earlier node sees both constraints, too
	cib, err := c.CIB(t.Context())
	require.NoError(t, err)
	missing, fatal := c.admission("n3", longBacklog).yield(t.Context(), backlog{node: "n3", primary: "n1"},
		cib.Resources[0])
	assert.Equal(t, []any{nil, nil, true}, []any{missing, fatal, c.has("n3")})
}

func TestAJoinAdmitsANewNodeOnlyAfterTheCheck(t *testing.T) {
	p := &joinPlanner{Planner: *newPlanner(t)}
	var err error
	p.CIB, err = newJoinedCluster("n2", "n3").CIB(t.Context())
	require.NoError(t, err)
	p.Primitive, p.DB = p.CIB.Resources[0], pg.New(p.Layout.Config)
	require.NoError(t, p.admit(t.Context()))
	at := slices.IndexFunc(p.Steps, func(s plan.Step) bool { return strings.Contains(s.ByHand, "db-joined-by-n1") })
	require.GreaterOrEqual(t, at, 0)
	assert.Nil(t, p.Steps[at].Do)
	assert.NotNil(t, p.Steps[at].Until)
}
