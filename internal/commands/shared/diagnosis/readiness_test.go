package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/sys/maybe"
)

// tested gives all nodes a self-test that has found nothing, and then changes that of one.
func (f *cluster) tested(node string, change func(*nodereport.SelfTest)) {
	all, err := f.Readiness.Published.Get()
	if err != nil {
		well := nodereport.SelfTest{Libraries: []string{"hstore", "plpgsql"}}
		all = map[string]nodereport.SelfTest{"n1": well, "n2": well, "n3": well}
	}
	one := all[node]
	change(&one)
	all[node] = one
	f.Readiness.Published = maybe.Answered(all)
}

func (f *cluster) refused(from, at string, cause remote.LoginCause) {
	f.tested(from, func(t *nodereport.SelfTest) {
		t.Refusals = map[string]remote.LoginRefusal{at: {Cause: cause, Role: query.ReplicationRole, Message: "refused"}}
	})
}

func (f *cluster) lacksLocale(node string) {
	f.Readiness.Locales = map[string]maybe.Result[readiness.Locales]{
		node: maybe.Answered(readiness.Locales{Missing: map[string][]string{"de_DE": {"shop"}}}),
	}
}

func (f *cluster) lacksHstore(used string) {
	f.tested("n3", func(t *nodereport.SelfTest) { t.Libraries = []string{"plpgsql"} })
	f.Readiness.Needs = maybe.Answered(readiness.Needs{Libraries: map[string][]string{used: {"shop"}}})
}

func (f *cluster) differsInICU(used readiness.Provider) {
	has := func(version string) maybe.Result[readiness.Locales] {
		return maybe.Answered(readiness.Locales{Versions: map[readiness.Provider]string{readiness.ICU: version}})
	}
	f.Readiness.Locales = map[string]maybe.Result[readiness.Locales]{"n1": has("153.14"), "n3": has("153.120")}
	f.Readiness.Needs = maybe.Answered(readiness.Needs{Providers: []readiness.Provider{used}})
}

func (f *cluster) hasFree(node string, free uint64) {
	f.tested(node, func(t *nodereport.SelfTest) {
		t.LowSpace = []datadir.Space{{Path: "/srv/tables", Free: free, Total: 100 << 30}}
	})
}

func TestWhetherTheNextPrimaryCouldServe(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(*cluster)
		refused  []string // the targets of a switchover; "" is a restart without one
		failover bool     // it is in doubt
	}{
		"a new password": {func(f *cluster) {
			f.refused("n1", "n2", remote.LoginPassword)
		}, []string{"", "n2", "n3"}, true},
		"a standby's pg_hba.conf": {func(f *cluster) {
			f.refused("n2", "n3", remote.LoginRule)
		}, []string{"n3"}, true},
		"the primary's pg_hba.conf": {func(f *cluster) {
			f.refused("n3", "n1", remote.LoginRule)
		}, []string{"", "n2", "n3"}, false},
		"the report of a stopped node": {func(f *cluster) {
			f.refused("n3", "n1", remote.LoginPassword)
			f.hasFree("n3", 0)
			f.stopped()
		}, []string{"n3"}, false},
		"a locale":                       {func(f *cluster) { f.lacksLocale("n3") }, []string{"n3"}, true},
		"a library":                      {func(f *cluster) { f.lacksHstore("hstore") }, []string{"n3"}, true},
		"a library that is not used":     {func(f *cluster) { f.lacksHstore("plpgsql") }, nil, false},
		"a standby's full volume":        {func(f *cluster) { f.hasFree("n3", 0) }, []string{"n3"}, true},
		"a standby's nearly full volume": {func(f *cluster) { f.hasFree("n3", 1<<30) }, nil, false},
		"the primary's full volume":      {func(f *cluster) { f.hasFree("n1", 0) }, nil, false},
		"a locale, by the agent": {func(f *cluster) {
			f.tested("n3", func(t *nodereport.SelfTest) { t.Locales.Missing = map[string][]string{"de_DE": {"shop"}} })
		}, []string{"n3"}, true},
		"the report of an unmanaged instance": {func(f *cluster) {
			f.refused("n3", "n1", remote.LoginPassword)
			f.instance("pgsqld", "n3", func(i *crm.Instance) { i.Managed = false })
		}, []string{"n3"}, false},
		"this node's own, later test": {func(f *cluster) {
			f.refused("n2", "n1", remote.LoginPassword)
			f.Readiness.Own = &readiness.SelfTest{}
		}, nil, false},
	} {
		f := healthy(t)
		c.change(f)
		d := diagnosis.Of(f.Survey)
		var refused []string
		for _, target := range []string{"", "n2", "n3"} {
			if len(d.Select(func(one diagnosis.Case) bool { return one.StopsSwitchover("n1", target) })) > 0 {
				refused = append(refused, target)
			}
		}
		assert.Equal(t, c.refused, refused, name)
		assert.Equal(t, c.failover, len(d.ServiceBlockers()) > 0, name)
	}
}

func TestTheBestStandbyIsOneThatCouldServe(t *testing.T) {
	f := healthy(t)
	f.lacksLocale("n2")
	_, move := switchover.Diagnose(f.Survey, "")
	assert.Equal(t, "n3", move.Target)
}

func TestOnlyCollationsInUseMustAgree(t *testing.T) {
	for used, differs := range map[readiness.Provider]bool{readiness.ICU: true, readiness.Libc: false} {
		f := healthy(t)
		f.differsInICU(used)
		assert.Equal(t, differs, diagnosis.Of(f.Survey).Has("nodes-differ-in-sort-order"))
	}
}

func TestAFlawOutweighsThePriorityOfATarget(t *testing.T) {
	f := healthy(t)
	f.attribute("n2", "flaws", "slot:1")
	f.attribute("n3", "priority", "-5")
	d, move := switchover.Diagnose(f.Survey, "")
	assert.Equal(t, "n3", move.Target)
	assert.Equal(t, "ranked down for no ready copy of a logical slot", d.Nodes[1].Description.String())
}

func TestAPrimaryWithoutALibraryIsAProblem(t *testing.T) {
	f := healthy(t)
	f.tested("n1", func(t *nodereport.SelfTest) { t.Libraries = []string{"plpgsql"} })
	f.Readiness.Needs = maybe.Answered(readiness.Needs{Libraries: map[string][]string{"hstore": {"shop"}}})
	d, move := switchover.Diagnose(f.Survey, "")
	assert.True(t, diagnosis.Of(f.Survey).Has("library-missing"))
	assert.Empty(t, d.Select(func(one diagnosis.Case) bool { return one.StopsSwitchover("n1", move.Target) }))
}
