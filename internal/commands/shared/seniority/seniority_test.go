package seniority

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/store/recordfile"
)

func cibWith(names string) (cib crm.CIB) {
	for name := range strings.FieldsSeq(names) {
		cib.Resources = append(cib.Resources, crm.Resource{Name: name})
	}
	return cib
}

func TestTheEldestResourceStaysTheDefault(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "names")
	running := &Order{file: t.TempDir()} // it cannot write its file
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
		restarted := &Order{file: file}
		require.Equal(t, step.want, restarted.Eldest(cibWith(step.resources)), "%s, after a restart", step.what)
	}
}

func TestNoResourceIsChosenWhileTheirOrderCannotBeRead(t *testing.T) {
	s := &Order{file: t.TempDir()}
	s.mu.Lock() // for ever, as a read that hangs does
	require.Empty(t, s.InTime(t.Context())(cibWith("a main")))
}

func TestTheStoredOrderIsRead(t *testing.T) {
	text, err := os.ReadFile("../../../../test/released/testdata/stored/0.6.0/http-resources")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "http-resources"), text, 0o600))
	require.Equal(t, "pgsqld", Of([]string{recordfile.DirVariable + "=" + dir}).Eldest(cibWith("reports pgsqld")))
}

func TestOfTwoNewResourcesTheOneInUseIsTheDefault(t *testing.T) {
	text, err := os.ReadFile("../../../crm/testdata/healthy.cib.xml")
	require.NoError(t, err)
	cib, err := crm.ParseCIB(string(text))
	require.NoError(t, err)
	cib.Resources = append(cibWith("new").Resources, cib.Resources...)
	require.Equal(t, "pgsqld", (&Order{file: filepath.Join(t.TempDir(), "names")}).Eldest(cib))
}
