package crm

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withCibadmin returns a cluster with the given feature set, whose cibadmin lacks an option. called returns the
// arguments of the calls that it accepted.
func withCibadmin(t *testing.T, set, lacks string) (c *Cluster, called func() string) {
	t.Helper()
	sbin := t.TempDir()
	calls := filepath.Join(sbin, "calls")
	script := "#!/bin/sh\nfor a; do [ \"$a\" = '" + lacks +
		"' ] && { echo \"cibadmin: Unknown option $a\" >&2; exit 64; }; done\necho \"$*\" >>'" + calls + "'\n"
	require.NoError(t, os.WriteFile(filepath.Join(sbin, "cibadmin"), []byte(script), 0o755))
	return New(sbin, []string{featureSetVariable + "=" + set}), func() string {
		text, err := os.ReadFile(calls)
		require.NoError(t, err)
		return string(text)
	}
}

// Each release gets the newest form that it knows.
func TestFormsByRelease(t *testing.T) {
	const increase = `--modify --xml-text <cib admin_epoch="admin_epoch++"/>`
	for name, c := range map[string]struct{ set, lacks, increase, role string }{
		"2.0.5":                          {"3.6.1", "--score", increase, "Master"},
		"2.1.5":                          {"3.16.2", "--score", increase, "Promoted"},
		"2.1.7 under a 2.1.8 in control": {"3.19.5", "--score", increase, "Promoted"},
		"2.1.8":                          {"3.19.5", "", increase + " --score", "Promoted"},
		"3.0.2":                          {"3.20.5", "", increase + " --score", "Promoted"},
		"by hand":                        {"", "", increase, "Master"},
	} {
		cluster, called := withCibadmin(t, c.set, c.lacks)
		require.NoError(t, cluster.RaiseAdminEpoch(t.Context()), name)
		require.Equal(t, c.increase+"\n", called(), name)
		require.NoError(t, cluster.BanPromotion(t.Context(), "pgsqld-clone", "n1", time.Now()), name)
		require.Contains(t, called(), `role="`+c.role+`"`, name)
	}
}

// Nothing replaces cibadmin --node. Its removal is not taken for a node without a record.
func TestCibadminWithoutNode(t *testing.T) {
	cluster, _ := withCibadmin(t, "3.21.0", "--node")
	_, err := cluster.PropertyAt(t.Context(), "n2", "pgsqld")
	require.ErrorIs(t, err, ErrNoQueryOfNode)
	require.ErrorContains(t, err, "to do: "+NoQueryOfNodeToDo)
}

func TestFencingByEitherName(t *testing.T) {
	for options, want := range map[string]bool{
		`stonith-enabled="true"`: true, `fencing-enabled="true"`: true,
		`fencing-enabled="false" stonith-enabled="true"`: false, ``: false,
	} {
		s, err := ParseState(`<pacemaker-result><summary><cluster_options ` + options +
			`/></summary></pacemaker-result>`)
		require.NoError(t, err)
		require.Equal(t, want, s.Fencing, options)
	}
}
