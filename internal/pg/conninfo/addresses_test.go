package conninfo

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/names/namestest"
	"pgsqlms/internal/sys/runner"
)

// withoutDNS leaves this process with addresses for two names, which the name server then denies.
func withoutDNS(t *testing.T) {
	dns := namestest.Serve(t, names.Book{})
	for name, addresses := range map[string][]string{"a.test": {"192.0.2.1"}, "b.test": {"192.0.2.2", "192.0.2.3"}} {
		dns.Set(name, addresses...)
		_, err := names.Default.Fresh(t.Context(), name)
		require.NoError(t, err)
		dns.Set(name)
	}
}

func TestAddressesKeepTheNamesAndWhatIsSet(t *testing.T) {
	withoutDNS(t)
	for text, want := range map[string]string{
		"host=a.test":                           "host='a.test' hostaddr='192.0.2.1' port=''",
		"host=b.test,a.test port=1,2":           "host='b.test,b.test,a.test' hostaddr='192.0.2.2,192.0.2.3,192.0.2.1' port='1,1,2'",
		"host=new.test,/tmp,a.test port=1":      "host='new.test,/tmp,a.test' hostaddr=',,192.0.2.1' port='1,1,1'",
		"host=a.test,a.test hostaddr=10.0.0.1,": "host='a.test,a.test' hostaddr='10.0.0.1,192.0.2.1' port=','",
		"host=a.test hostaddr=10.0.0.1":         "",
		"host=10.0.0.1":                         "",
		"host=a.test,b.test hostaddr=,,":        "",
		"user=x":                                "",
	} {
		values, err := libpq.Parse(text)
		require.NoError(t, err)
		addresses, needed := New(values).Addresses(t.Context())
		require.Equal(t, want, libpq.Format(addresses), text)
		require.Equal(t, want != "", needed, text)
	}
}

func TestOnlyTheWALReceiverSeesTheAddressesOfARoute(t *testing.T) {
	route := Route{Upstream: "b"}
	text, err := route.Apply("host=a", "")
	require.NoError(t, err)
	with := WithAddresses(text, libpq.Values{"host": "b,b", "hostaddr": "192.0.2.2,192.0.2.3"})
	require.Equal(t, Route{Upstream: "b", ByAddress: true}, RouteOf(with))
	require.Equal(t, OfReceiver(text), OfReceiver(with))
	require.Equal(t, "host='a'", WithoutRoute(with))
	require.Equal(t, "host=a", WithoutRoute(WithAddresses("host=a", libpq.Values{"hostaddr": "192.0.2.1"})))
}

// pg_rewind and pg_basebackup look names up themselves.
func TestAProgramGetsTheAddresses(t *testing.T) {
	withoutDNS(t)
	me := runner.User{Name: "me", UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	client := Client{Owner: me, Runner: me, DataDir: t.TempDir(), Locate: func(path string) string { return path }}
	dsn, _, err := client.ForProgram(t.Context(), New(libpq.Values{"host": "a.test"}), "", 15)
	require.NoError(t, err)
	require.Contains(t, dsn, "host='a.test' hostaddr='192.0.2.1'")
}
