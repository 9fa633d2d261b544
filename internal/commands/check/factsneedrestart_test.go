package check

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestServicesThatNeedrestartRestarts(t *testing.T) {
	packaged, err := os.ReadFile("../../../packaging/pgsqlms-needrestart.conf")
	require.NoError(t, err)
	require.Contains(t, string(packaged), "\n"+needrestartLine+"\n")

	both := []string{"corosync", "pacemaker"}
	for _, c := range []struct {
		file, text string
		want       []string
	}{
		{needrestartConfig, "qr(^dbus) => 0,", both},
		{needrestartFile[1:], string(packaged), nil},
		{needrestartDropIns + "/pgsqlms.conf", needrestartLine, nil}, // the administrator's
		{needrestartFile[1:] + ".dpkg-old", needrestartLine, both},
		{needrestartFile[1:], "# " + needrestartLine, both},
		{needrestartConfig, "qr(^pacemaker) => 0,", []string{"corosync"}},
	} {
		root := fstest.MapFS{c.file: {Data: []byte(c.text)}}
		found, err := restartedServices(root)
		require.NoError(t, err)
		assert.Empty(t, found, "it is not installed")

		root[needrestartProgram] = &fstest.MapFile{}
		found, err = restartedServices(root)
		require.NoError(t, err)
		assert.ElementsMatch(t, c.want, found, "%s: %s", c.file, c.text)
	}
}
