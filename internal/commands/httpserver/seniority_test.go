package httpserver

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
)

func cibWith(names string) (cib crm.CIB) {
	for name := range strings.FieldsSeq(names) {
		cib.Resources = append(cib.Resources, crm.Resource{Name: name})
	}
	return cib
}

func TestTheEldestResourceStaysTheDefault(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "names")
	running := &Seniority{file: t.TempDir()} // it cannot write its file
	for _, step := range []struct{ what, resources, want string }{
		{"none yet", "", ""},
		{"the only one", "main", "main"},
		{"a second comes before it", "a main", "main"},
		{"it is deleted", "a", "a"},
		{"and created again", "a main", "main"},
		{"both are replaced", "b", "b"},
		{"and that one gets a second", "c b", "b"},
	} {
		require.Equal(t, step.want, running.Eldest(cibWith(step.resources)), step.what)
		restarted := &Seniority{file: file}
		require.Equal(t, step.want, restarted.Eldest(cibWith(step.resources)), "%s, after a restart", step.what)
	}
}

func TestOfTwoNewResourcesTheOneInUseIsTheDefault(t *testing.T) {
	text, err := os.ReadFile("../../crm/testdata/healthy.cib.xml")
	require.NoError(t, err)
	cib, err := crm.ParseCIB(string(text))
	require.NoError(t, err)
	cib.Resources = append(cibWith("new").Resources, cib.Resources...)
	require.Equal(t, "pgsqld", (&Seniority{file: filepath.Join(t.TempDir(), "names")}).Eldest(cib))
}

func TestARequestNamesItsResource(t *testing.T) {
	all := map[string]Source{"one": local(t, primaryNode()), "two": local(t, standbyNode())}
	h := handlerOf(nil)
	h.Resource, h.Sources = "one", func(_ context.Context, name string) (Source, error) {
		if all[name] == nil {
			return nil, errors.New("no such resource")
		}
		return all[name], nil
	}
	for target, want := range map[string]int{
		"/primary": 200, "/primary?resource=one": 200, "/primary?resource=two": 503,
		"/replica?lag=1MB&resource=two": 200, "/metrics?resource=two": 200,
		"/primary?resource=three": 503, "/metrics?resource=three": 503, "/metrics?resource=%zz": 400,
		"/primary?resource=": 400, "/primary?resource=one&resource=two": 400,
	} {
		code, _, _ := ask(t, h, "GET "+target+" HTTP/1.0\r\n\r\n")
		require.Equal(t, want, code, target)
	}
}
