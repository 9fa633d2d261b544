//go:build lab

package pages

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func TestFencing(t *testing.T) {
	r := newHosts(t, "f", lab.HostsInstalled)
	require.NoError(t, r.run(step{words: []string{"n1", "n2", "n3"}, together: true,
		script:  "apt-get install ./" + packageOnPages + "\npasswd hacluster\n",
		answers: []answer{{"New password:", password}, {"Retype new password:", password}}}))
	require.Contains(t, r.said, "password updated successfully")
}
