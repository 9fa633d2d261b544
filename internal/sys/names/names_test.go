package names_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/names/namestest"
)

var both = []string{"n1.test", "n2.test"}

// known returns a name server, and a book that has its two names.
func known(t *testing.T) (*namestest.Server, names.Book) {
	dir := t.TempDir()
	book := names.Book{Path: filepath.Join(dir, "lib/r.addresses"), Copy: filepath.Join(dir, "run/r.addresses")}
	dns := namestest.Serve(t, names.Book{Path: filepath.Join(dir, "lib/*"), Copy: filepath.Join(dir, "run/*")})
	dns.Set("n1.test", "192.0.2.1")
	dns.Set("n2.test", "192.0.2.2")
	require.NoError(t, book.Update(t.Context(), both))
	dns.NewProcess()
	return dns, book
}

// lookUp has less time than a resolver waits for a dead name server.
func lookUp(t *testing.T, host string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	found, err := names.Default.Lookup(ctx, host)
	require.NoError(t, err)
	return fmt.Sprint(found)
}

func TestTheLastAddressesStandInForTheNameService(t *testing.T) {
	for name, fail := range map[string]func(*namestest.Server, names.Book){
		"dead":   func(dns *namestest.Server, _ names.Book) { dns.Delay(namestest.Dead) },
		"denies": func(dns *namestest.Server, _ names.Book) { dns.Set("n1.test") },
		"dead at boot": func(dns *namestest.Server, book names.Book) {
			dns.Delay(namestest.Dead)
			require.NoError(t, os.Remove(book.Copy))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dns, book := known(t)
			fail(dns, book)
			require.Equal(t, "[192.0.2.1]", lookUp(t, "n1.test"))
			require.Contains(t, book.Compare(t.Context(), nil).Failing, "n1.test")

			ctx, cancel := context.WithTimeout(t.Context(), names.Prompt)
			defer cancel()
			require.NoError(t, book.Update(ctx, both))
			require.FileExists(t, book.Copy)
			dns.NewProcess()
			require.Equal(t, "[192.0.2.1]", lookUp(t, "n1.test"), "an update without an answer forgets nothing")
		})
	}
}

func TestAChangedAddressIsFollowed(t *testing.T) {
	dns, book := known(t)
	dns.Set("n1.test", "192.0.2.11")
	require.Eventually(t, func() bool { return lookUp(t, "n1.test") == "[192.0.2.11]" }, time.Minute, time.Millisecond)
	require.True(t, book.Compare(t.Context(), both).Outdated)

	dns.Set("n1.test", "192.0.2.21")
	dns.Delay(3 * names.Prompt)
	require.True(t, book.Compare(t.Context(), both).Outdated, "only a longer wait can tell")
	require.NoError(t, book.Update(t.Context(), both))
	dns.Delay(namestest.Dead)
	dns.NewProcess()
	require.Equal(t, "[192.0.2.21]", lookUp(t, "n1.test"))
}

func TestAnUnknownNameIsWaitedForOnce(t *testing.T) {
	dns, _ := known(t)
	dns.Set("n3.test", "192.0.2.3")
	dns.Delay(3 * names.Prompt)
	require.Equal(t, "[192.0.2.3]", lookUp(t, "n3.test"))
	dns.Delay(namestest.Dead)
	require.Equal(t, "[192.0.2.3]", lookUp(t, "n3.test"))

	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err := names.Default.Lookup(ctx, "n4.test")
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorAs(t, err, new(*net.DNSError))
}

func TestABookHasOnlyTheHostsThatAreNeeded(t *testing.T) {
	dns, book := known(t)
	require.True(t, book.Compare(t.Context(), both[:1]).Outdated)
	require.NoError(t, book.Update(t.Context(), both[:1]))
	dns.Set("n2.test")
	dns.NewProcess()
	_, err := names.Default.Lookup(t.Context(), "n2.test")
	require.Error(t, err)
}

// Each change of the order would end a WAL receiver's connection.
func TestRotatedAddressesAreNoChange(t *testing.T) {
	dns, book := known(t)
	dns.Set("n1.test", "192.0.2.9", "192.0.2.1")
	require.NoError(t, book.Update(t.Context(), both))
	require.Equal(t, "[192.0.2.1 192.0.2.9]", lookUp(t, "n1.test"))
	dns.Set("n1.test", "192.0.2.1", "192.0.2.9")
	require.Eventually(t, func() bool { // a busy machine may be late
		return !book.Compare(t.Context(), both).Outdated
	}, time.Minute, time.Millisecond)
}

func TestABookThatTheDiskRefusesIsWrittenAgain(t *testing.T) {
	dns, book := known(t)
	require.NoError(t, os.Remove(book.Path))
	require.NoError(t, os.Mkdir(book.Path, 0o700))
	dns.Set("n1.test", "192.0.2.11")
	require.Error(t, book.Update(t.Context(), both))
	require.True(t, book.Compare(t.Context(), both).Outdated)
	require.NoError(t, os.Remove(book.Path))
	require.NoError(t, book.Update(t.Context(), both))
	require.FileExists(t, book.Path)
}

func TestCorosyncCorrectsTheAddressOfANode(t *testing.T) {
	at := func(addresses ...string) (links []netip.Addr) {
		for _, a := range addresses {
			address, _ := netip.ParseAddr(a)
			links = append(links, address)
		}
		return links
	}
	machine := names.Networks{netip.MustParsePrefix("127.0.0.1/8"), netip.MustParsePrefix("10.1.0.3/24")}
	shared := names.Links{"n1.test": at("192.0.2.1"), "n2.test": at("203.0.113.2")}
	for name, c := range map[string]struct {
		links       names.Links
		given, want string
	}{
		"right":            {shared, "203.0.113.2", "[203.0.113.2]"},
		"mistyped":         {shared, "203.0.113.22", "[203.0.113.2 203.0.113.22]"},
		"another node's":   {shared, "192.0.2.1", "[203.0.113.2]"},
		"a second network": {shared, "10.1.0.2", "[10.1.0.2]"},
		"the loopback":     {shared, "127.0.1.1", "[203.0.113.2]"},
		"its own network":  {names.Links{"n1.test": at("198.51.100.1"), "n2.test": at("198.51.100.2")}, "203.0.113.2", "[203.0.113.2]"},
		"the second link":  {names.Links{"n1.test": at("198.51.100.1", "192.0.2.1"), "n2.test": at("198.51.100.2", "203.0.113.2")}, "203.0.113.22", "[203.0.113.2 203.0.113.22]"},
		"a link by name":   {names.Links{"n1.test": at("192.0.2.1"), "n2.test": at("n2.test")}, "203.0.113.22", "[203.0.113.22]"},
		"this machine":     {names.Links{"n1.test": at("192.0.2.1"), "n2.test": at("127.0.0.1")}, "127.0.1.1", "[127.0.1.1]"},
	} {
		t.Run(name, func(t *testing.T) {
			dns, book := known(t)
			dns.Set("n2.test", c.given)
			require.NoError(t, book.Update(t.Context(), both))
			for _, delay := range []time.Duration{0, namestest.Dead} {
				dns.Delay(delay)
				dns.NewProcess()
				names.Default.Links = func(context.Context) names.Links { return c.links }
				names.Default.Own = machine
				require.Equal(t, c.want, lookUp(t, "n2.test"))
				wrong := book.Compare(t.Context(), both).Wrong
				require.Equal(t, c.want != "["+c.given+"]", slices.Contains(wrong, "n2.test"))
			}
		})
	}
}
