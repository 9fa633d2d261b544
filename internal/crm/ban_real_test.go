//go:build realpg

package crm

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Pacemaker promotes the other node as long as the constraint holds, though its score is lower.
func TestRealRoleGoesElsewhereAfterAStepBack(t *testing.T) {
	score := func(id, value string) string {
		return `<transient_attributes id="` + id + `"><instance_attributes id="status-` + id + `"><nvpair id="status-` +
			id + `-master-pgsqld" name="master-pgsqld" value="` + value +
			`"/></instance_attributes></transient_attributes>`
	}
	text := strings.Replace(realBegin, "3.16.2", "3.0.14", 1) + `<clone id="pgsqld-clone"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources><constraints/></configuration><status>
<node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">` + score("1", "990") + `</node_state>
<node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member">` + score("2", "1000") + `</node_state></status></cib>`
	file := filepath.Join(t.TempDir(), "cib.xml")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	c := New("", []string{"CIB_file=" + file})
	chosen := func() string {
		out, err := exec.CommandContext(t.Context(), "crm_simulate", "--xml-file", file, "--run").CombinedOutput()
		require.NoError(t, err, "%s", out)
		found := regexp.MustCompile(`Promote +pgsqld:\d+ +\( +Stopped -> (?:Promoted|Master) (n\d) +\)`).
			FindStringSubmatch(string(out))
		require.NotNil(t, found, "%s", out)
		return found[1]
	}
	require.Equal(t, "n2", chosen())
	require.NoError(t, c.BanPromotion(t.Context(), "pgsqld-clone", "n2", time.Now().Add(time.Minute)))
	require.NoError(t, c.BanPromotion(t.Context(), "pgsqld-clone", "n2", time.Now().Add(time.Hour)), "a second time")
	require.Equal(t, "n1", chosen())
	require.NoError(t, c.AllowPromotion(t.Context(), "pgsqld-clone", "n2"))
	require.NoError(t, c.AllowPromotion(t.Context(), "pgsqld-clone", "n2"), "a second time")
	require.Equal(t, "n2", chosen())
	require.NoError(t, c.BanPromotion(t.Context(), "pgsqld-clone", "n2", time.Now().Add(-time.Minute)))
	require.Equal(t, "n2", chosen(), "its time is over")
	left, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(left), "<rsc_location "))
}
