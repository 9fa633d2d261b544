package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

// Debian's generator says enabled-runtime of every instance that its own service would
// start, so that counts with the service only.
func TestServicesThatStart(t *testing.T) {
	for _, c := range []struct {
		all, one string
		want     []string
	}{
		{"disabled", "enabled-runtime", nil},
		{"masked", "enabled-runtime", nil},
		{"disabled", "disabled", nil},
		{"", "enabled-runtime", nil},
		{"enabled", "enabled-runtime", []string{"postgresql.service"}},
		{"enabled", "disabled", []string{"postgresql.service"}},
		{"enabled-runtime", "disabled", []string{"postgresql.service"}},
		{"disabled", "enabled", []string{"postgresql@15-main.service"}},
	} {
		require.Equal(t, c.want,
			EnabledAtBoot(map[string]string{"postgresql.service": c.all, "postgresql@15-main.service": c.one}), c)
	}
	require.Equal(t, []string{"postgresql-15.service"}, EnabledAtBoot(map[string]string{
		"postgresql-15.service": "enabled",
	}))
}

func TestUnitsOfAnInstance(t *testing.T) {
	for _, c := range []struct{ data, opts, want string }{
		{"/var/lib/postgresql/15/main", "-c config_file=/etc/postgresql/15/main/postgresql.conf",
			"postgresql@15-main.service"},
		{"/var/lib/postgresql/15/billing-2", "", "postgresql@15-billing-2.service"},
		{"/srv/data", "-c config_file=/etc/postgresql/15/billing/postgresql.conf -c x=1",
			"postgresql@15-billing.service"},
		{"/srv/data", "", "postgresql@15-main.service"},
		{"/var/lib/postgresql/14/old", "", "postgresql@15-main.service"},
		{"/var/lib/postgresql/15/a b", "", "postgresql@15-main.service"},
		{"/var/lib/postgresql/15/*", "", "postgresql@15-main.service"},
	} {
		require.Equal(t, []string{"postgresql.service", "postgresql-15.service", c.want},
			unitsOf(15, c.data, c.opts), c)
	}
	require.Equal(t, []string{"postgresql.service"}, unitsOf(0, "/srv", ""))
}

// A systemd that does not answer is not one without the unit.
func TestStateOfAUnit(t *testing.T) {
	const unit = "postgresql-15.service"
	for want, r := range map[string]runner.Result{
		"disabled":  {Code: 1, Stdout: "disabled\n"},
		"not-found": {Code: 1, Stderr: "Failed to get unit file state for " + unit + ": No such file or directory\n"},
	} {
		state, err := unitState(unit, r)
		require.NoError(t, err)
		require.Equal(t, want, state)
	}
	_, err := unitState(unit, runner.Result{Code: 1, Stderr: "Failed to connect to bus: No such file or directory\n"})
	require.ErrorContains(t, err, "Failed to connect to bus")
}
