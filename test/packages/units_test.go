package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// settingsOf are the values of a unit's settings, by their names.
func settingsOf(t *testing.T, unit string) map[string][]string {
	t.Helper()
	text, err := os.ReadFile("../../packaging/" + unit)
	require.NoError(t, err)
	settings := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), "="); found && !strings.HasPrefix(name, "#") {
			settings[name] = append(settings[name], value)
		}
	}
	return settings
}

// Root, hacluster and the group haclient may write the CIB, and postgres the data.
func TestUnitsOnTheNetworkHaveNoRights(t *testing.T) {
	source := settingsOf(t, "pgsqlms-http-source.socket")["ListenStream"]
	require.Len(t, source, 1)
	require.True(t, filepath.IsAbs(source[0]), "root listens at a Unix socket only")
	for _, unit := range []string{"pgsqlms-http.service", "pgsqlms-http@.service"} {
		s := settingsOf(t, unit)
		require.Equal(t, []string{"daemon"}, s["User"], unit)
		for _, name := range []string{
			"Group", "SupplementaryGroups", "AmbientCapabilities", "DynamicUser", "RemoveIPC",
		} {
			require.NotContains(t, s, name, unit)
		}
		require.Contains(t, s["Environment"], "PGSQLMS_HTTP_SOURCE="+source[0], unit)
		require.Contains(t, s["Wants"], "pgsqlms-http-source.socket", unit)
	}
}

// The port can be bound to an address that comes late, and be restarted while its service runs.
func TestSocketTakesAnotherAddress(t *testing.T) {
	require.Equal(t, []string{"yes"}, settingsOf(t, "pgsqlms-http.socket")["FreeBind"])
	require.Equal(t, []string{"pgsqlms-http.socket"}, settingsOf(t, "pgsqlms-http.service")["PartOf"])
	require.Contains(t, settingsOf(t, "pgsqlms-http.service")["After"], "pgsqlms-http.socket",
		"with Accept=yes, systemd does not add that")
}

func TestEveryUnitIsPackaged(t *testing.T) {
	contents, err := os.ReadFile("../../packaging/nfpm.yaml")
	require.NoError(t, err)
	units, err := filepath.Glob("../../packaging/pgsqlms-*.[st]*") // services, sockets and timers
	require.NoError(t, err)
	require.Contains(t, units, "../../packaging/pgsqlms-check.timer")
	for _, unit := range units {
		require.Contains(t, string(contents), "dst: /usr/lib/systemd/system/"+filepath.Base(unit)+"\n")
	}
}

// The timer starts the service of its name, and must not outlast the package.
func TestTheDailyCheck(t *testing.T) {
	require.Equal(t, []string{"/usr/sbin/pgsqlms check --strict --all"},
		settingsOf(t, "pgsqlms-check.service")["ExecStart"])
	require.Equal(t, []string{"timers.target"}, settingsOf(t, "pgsqlms-check.timer")["WantedBy"])
	script, err := os.ReadFile("../../packaging/preremove.sh")
	require.NoError(t, err)
	require.Contains(t, string(script), "pgsqlms-check.timer")
}
