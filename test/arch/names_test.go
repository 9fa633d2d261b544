package arch

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mayLookUp matches what asks the name service if it is given a host name.
var mayLookUp = regexp.MustCompile(`\b(net\.(Lookup|Resolve|DefaultResolver|Dial)|tls\.Dial|` +
	`pgconn\.(ParseConfig|Connect\(|ConnectWithOptions)|http\.(Client|Transport|Default|Get|Head\(|Post))`)

// withoutLookup lists the files that use such a function, and why it looks nothing up there.
var withoutLookup = map[string]string{
	"internal/commands/http/httpserver/source.go": "a Unix socket",
	"internal/pg/libpq/config.go":                 "LookupFunc is replaced",
	"internal/ocf/log.go":                         "a Unix socket",
	"internal/commands/check/factshealth.go":      "a Unix socket or an IP address",
	"internal/commands/drill/client.go":           "the dialer is passed to package names",
	"internal/pg/actualaddress.go":                "a result of LookupFunc",
	"internal/pg/conninfo/client.go":              "a result of LookupFunc",
	"internal/pg/conninfo/ownaddress.go":          "a result of LookupFunc",
	"internal/pg/remote/awaitprimary.go":          "a result of LookupFunc",
	"internal/commands/setup/pcs/pcs.go":          "the dialer is passed to package names",
	"internal/commands/setup/network/network.go":  "an IP address",
}

// Any other lookup would wait for a dead name server, within a timeout that does not allow for that.
func TestOnlyPackageNamesLooksUpHosts(t *testing.T) {
	names, err := sources("../..")
	require.NoError(t, err)
	for _, name := range names {
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		found := mayLookUp.FindAllString(string(text), -1)
		switch {
		case path.Dir(name) == "internal/sys/names":
		case withoutLookup[name] == "":
			assert.Empty(t, found, "%s: expected a lookup through package names", name)
		default:
			assert.NotEmpty(t, found, "%s: expected no entry in withoutLookup", name)
			for _, use := range found {
				assert.Contains(t, []string{"net.Dial", "pgconn.ParseConfig"}, use, name)
			}
		}
	}
}
