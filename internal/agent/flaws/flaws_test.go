package flaws_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/resource/nodereport"
)

type report = nodereport.SelfTest

// node is b, whose primary is a. The databases use hstore.
type node struct {
	agenttest.FakeInstance
	agent    *agenttest.Agent
	cluster  *agenttest.FakeCluster
	searches int
	failure  error
}

func (n *node) Needs(context.Context) (readiness.Needs, error) {
	if n.searches++; n.failure != nil {
		return readiness.Needs{}, n.failure
	}
	return readiness.Needs{Libraries: map[string][]string{"hstore": {"shop"}}}, nil
}

func sound() *report {
	return &report{Libraries: []string{"citext", "hstore"}, Slots: []string{"sub"}}
}

const (
	untouched = "untouched"
	ofPrimary = "a self-test-pgsqld"
)

var streaming = query.Status{InRecovery: true, Receiver: &query.Receiver{Status: "streaming"}}

func newNode(t *testing.T, published string) *node {
	n := &node{}
	n.agent, n.cluster = agenttest.New(map[string]string{ofPrimary: sound().String()})
	n.agent.DB = n
	n.agent.Wire()
	n.agent.Remember(func(s *assembly.ActionState) { s.Record = "serial=1 timeline=1 node=a sync=a:0" })
	cib, err := crm.ParseCIB(`<cib><configuration><nodes><node uname="b"><instance_attributes>
		<nvpair name="pgsqld-flaws" value="` + published + `"/></instance_attributes></node></nodes></configuration></cib>`)
	require.NoError(t, err)
	cib.Quorum = true
	n.cluster.Configuration = cib
	return n
}

// monitor returns what a monitor writes to an attribute.
func (n *node) monitor(t *testing.T, status query.Status, test *report, attribute string) string {
	key := "b pgsqld-" + attribute
	n.cluster.Attributes[key] = untouched
	n.agent.Flaws.Monitor(t.Context(), status, test)
	return n.cluster.Attributes[key]
}

func TestEachFlawIsPublishedAndTakenBack(t *testing.T) {
	for want, change := range map[string]func(*report){
		"library:1":       func(r *report) { r.Libraries = []string{} },
		"slot:1":          func(r *report) { r.Slots = []string{"older"} },
		"locale:1":        func(r *report) { r.Locales.Missing = map[string][]string{"de_DE": {"shop"}} },
		"configuration:1": func(r *report) { r.Unfollowed = make([]follow.Problem, 1) },
		"nearly-full-volume:1": func(r *report) {
			r.LowSpace = []datadir.Space{{Total: 100 << 30, Free: 1 << 30}}
		},
		"full-volume:1,nearly-full-volume:1": func(r *report) { r.LowSpace = []datadir.Space{{Total: 100 << 30}} },
		untouched: func(r *report) {
			r.Libraries, r.LowSpace = []string{"hstore"}, []datadir.Space{{Total: 100 << 30, Free: 10 << 30}}
		},
	} {
		test := sound()
		change(test)
		assert.Equal(t, want, newNode(t, "").monitor(t, streaming, test, "flaws"))
		if want != untouched {
			assert.Equal(t, untouched, newNode(t, want).monitor(t, streaming, test, "flaws"), want)
			assert.Empty(t, newNode(t, want).monitor(t, streaming, sound(), "flaws"), want)
		}
	}
}

func TestWhatIsUnknownClearsNoFlaw(t *testing.T) {
	lacking := sound()
	lacking.Libraries = []string{"citext"}
	n := newNode(t, "library:1")
	assert.Equal(t, untouched, n.monitor(t, query.Status{InRecovery: true}, sound(), "flaws"), "no primary")
	assert.Equal(t, untouched, n.monitor(t, streaming, &report{}, "flaws"), "the server has not answered")
	n.failure = errors.New("too many clients")
	assert.Equal(t, untouched, n.monitor(t, streaming, lacking, "flaws"), "the databases cannot be opened")

	n = newNode(t, "library:1")
	delete(n.cluster.Attributes, ofPrimary)
	assert.Equal(t, untouched, n.monitor(t, streaming, lacking, "flaws"), "the primary has no self-test")
}

func TestASoundStandbyComparesOnlyAfterAChange(t *testing.T) {
	n := newNode(t, "")
	assert.Equal(t, untouched, n.monitor(t, streaming, sound(), "flaws"))
	more := sound()
	more.Slots = append(more.Slots, "two")
	n.cluster.Attributes[ofPrimary] = more.String()
	assert.Equal(t, untouched, n.monitor(t, streaming, sound(), "flaws"))
	_, err := n.agent.Nodes.Read(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "slot:1", n.monitor(t, streaming, sound(), "flaws"))
	assert.Zero(t, n.searches)

	primary := newNode(t, "")
	assert.Equal(t, untouched, primary.monitor(t, query.Status{}, sound(), "inventory"))
	assert.NotEqual(t, untouched, primary.monitor(t, query.Status{}, more, "inventory"))
	assert.Equal(t, untouched, primary.monitor(t, query.Status{}, more, "inventory"))
}

func refusedAt(node string, cause remote.LoginCause) *report {
	test := sound()
	test.Refusals = map[string]remote.LoginRefusal{node: {Cause: cause}}
	return test
}

func TestRefusingAnotherStandbyIsAFlaw(t *testing.T) {
	for name, c := range map[string]struct {
		from string
		test *report
		want string
	}{
		"a rule":        {"c", refusedAt("b", remote.LoginRule), "login:1"},
		"a certificate": {"c", refusedAt("b", remote.LoginCertificate), "login:1"},
		"all refuse":    {"c", refusedAt("b", remote.LoginPassword), untouched},
		"no answer":     {"c", refusedAt("b", remote.LoginUnanswered), untouched},
		"another node":  {"c", refusedAt("d", remote.LoginRule), untouched},
		"the primary":   {"a", refusedAt("b", remote.LoginRule), untouched},
	} {
		n := newNode(t, "")
		n.cluster.Attributes[c.from+" self-test-pgsqld"] = c.test.String()
		assert.Equal(t, c.want, n.monitor(t, streaming, sound(), "flaws"), name)
	}
	assert.Empty(t, newNode(t, "login:1").monitor(t, streaming, sound(), "flaws"))
	assert.Empty(t, newNode(t, "login:1").monitor(t, query.Status{}, sound(), "flaws"))
}

func TestARefusedStandbyMakesTheOthersCompare(t *testing.T) {
	n, refused := newNode(t, ""), refusedAt("c", remote.LoginRule)
	assert.Equal(t, untouched, n.monitor(t, streaming, sound(), "inventory"))
	assert.NotEqual(t, untouched, n.monitor(t, streaming, refused, "inventory"))
	assert.Equal(t, untouched, n.monitor(t, streaming, refused, "inventory"))
	assert.Equal(t, untouched, n.monitor(t, query.Status{InRecovery: true}, sound(), "inventory"))
	assert.NotEqual(t, untouched, n.monitor(t, streaming, refused, "inventory"), "it streams again")
	assert.NotEqual(t, untouched, n.monitor(t, streaming, sound(), "inventory"), "repaired")
}

func TestLackingTheClustersRulesIsAFlaw(t *testing.T) {
	n := newNode(t, "")
	n.agent.Remember(func(s *assembly.ActionState) { s.RulesRefused = true })
	assert.Equal(t, "configuration:1", n.monitor(t, streaming, sound(), "flaws"))
}
