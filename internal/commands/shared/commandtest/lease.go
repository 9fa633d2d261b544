package commandtest

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

// WithWatchdogs makes the healthy cluster one that is fenced by its watchdogs, and could have a lease. With hasLease it
// has that device and its levels. resources are further ones, as XML.
func WithWatchdogs(t *testing.T, f *survey.Survey, hasLease bool, resources string) {
	t.Helper()
	was, err := os.ReadFile(CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	head, _, _ := strings.Cut(string(was), "<resources>")
	resources += `<clone id="pgsqld-clone"><primitive id="pgsqld" class="ocf" type="pgsqlms"/></clone>`
	levels := ""
	if hasLease {
		resources += `<primitive id="pgsqld-lease" class="stonith" type="` + crm.LeaseAgent + `"/>`
		levels = `<fencing-level id="l1" target-pattern=".*" index="1" devices="pgsqld-lease"/>
			<fencing-level id="l2" target-pattern=".*" index="2" devices="watchdog"/>`
	}
	f.CIB, err = crm.ParseCIB(head + "<resources>" + resources + "</resources><fencing-topology>" + levels +
		"</fencing-topology></configuration></cib>")
	require.NoError(t, err)
	f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", "10"
	f.Resource.Params[metadata.Sync] = metadata.SyncStrict
}
