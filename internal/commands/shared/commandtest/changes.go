package commandtest

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/maybe"
)

func AnswerOf[T any](t *testing.T, r maybe.Result[T]) T {
	t.Helper()
	value, err := r.Get()
	require.NoError(t, err)
	return value
}

// WithSetting gives n1, n2 and n3 a value of a setting each.
func WithSetting(f *survey.Survey, name string, values ...settings.Setting) {
	WithWaits(f)
	for n, value := range values {
		value.Defined = true
		f.Configurations[fmt.Sprint("n", n+1)] = maybe.Answered(settings.Snapshot{
			Settings: map[string]settings.Setting{name: value}, Rules: maybe.Answered([]settings.Rule{}),
		})
	}
}

// CIBWith returns a captured CIB with old replaced by text.
func CIBWith(t *testing.T, name, old, text string) crm.CIB {
	t.Helper()
	was, err := os.ReadFile(CapturePath(name + ".cib.xml"))
	require.NoError(t, err)
	require.Contains(t, string(was), old)
	cib, err := crm.ParseCIB(strings.ReplaceAll(string(was), old, text))
	require.NoError(t, err)
	return cib
}

func WithWaits(f *survey.Survey) {
	f.Resolved = survey.Resolved{"n1": ResolvesTo("10.77.0.11")}
	f.Waits = map[string]maybe.Result[query.Waits]{}
	f.Configurations = map[string]maybe.Result[settings.Snapshot]{}
	f.Readiness.Locales = map[string]maybe.Result[readiness.Locales]{}
	for _, node := range f.NodeNames() {
		f.Readiness.Locales[node] = maybe.Answered(readiness.Locales{})
		f.Configurations[node] = maybe.Answered(settings.Snapshot{Rules: maybe.Answered([]settings.Rule{})})
		f.Waits[node] = maybe.Answered(query.Waits{})
	}
}

const Gigabyte = 1 << 30

func ChangeReport(f *survey.Survey, node string, how func(*query.Report)) {
	if node == f.Node {
		how(&f.Local.Report)
		return
	}
	a := f.Others[node]
	how(&a.Report)
	f.Others[node] = a
}

func ResolvesTo(address string) maybe.Result[[]netip.Addr] {
	return maybe.Answered([]netip.Addr{netip.MustParseAddr(address)})
}

// BanRole keeps the promoted role off nodes for good.
func BanRole(f *survey.Survey, nodes ...string) {
	for _, node := range nodes {
		f.CIB.Locations = append(f.CIB.Locations, crm.Location{
			ID: "never-" + node, Resource: f.Resource.Clone, Node: node, Role: crm.RolePromoted, Score: -crm.Infinity,
		})
	}
}

func EachInstance(f *survey.Survey, resource string, change func(*crm.Instance)) {
	for n := range f.State.Instances {
		if i := &f.State.Instances[n]; i.Resource == resource {
			change(i)
		}
	}
}

// Change changes a node in a state, and the instance there.
func Change(s crm.State, node string, how func(*crm.Instance, *crm.Node)) {
	for i := range s.Instances {
		for n := range s.Nodes {
			if s.Instances[i].Resource == "pgsqld" && s.Instances[i].Node == node && s.Nodes[n].Name == node {
				how(&s.Instances[i], &s.Nodes[n])
				return
			}
		}
	}
}

func UnloggedTables(names ...string) (l unlogged.List) {
	for _, name := range names {
		l.Count, l.Relations = l.Count+1, append(l.Relations, unlogged.Relation{
			Database: "app", Schema: "public", Name: name, Kind: "table",
		})
	}
	return l
}
