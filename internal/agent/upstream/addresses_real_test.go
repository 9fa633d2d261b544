//go:build realpg

package upstream_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/names/namestest"
)

// put writes a file of the system user's in the data directory.
func put(t *testing.T, a agenttest.RealInstance, name, text string) {
	t.Helper()
	path := filepath.Join(a.Conf.DataDir, name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	require.NoError(t, os.Chown(path, int(a.Conf.User.UID), int(a.Conf.User.GID)))
}

// demandTheName has a server let in only clients that know it as primary.test: by its certificate, and by their
// password file.
func demandTheName(t *testing.T, a agenttest.RealInstance) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	own := &x509.Certificate{DNSNames: []string{"primary.test"}, NotAfter: time.Now().Add(time.Hour)}
	own.Subject.CommonName, own.NotBefore = "primary.test", time.Now().Add(-time.Hour)
	certificate, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	require.NoError(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	put(t, a, "server.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	put(t, a, "server.key", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})))
	put(t, a, "pg_hba.conf", "local all all peer\nhostssl replication all all md5\n")
	put(t, a, "passwords", "primary.test:*:*:*:sesame\n")
}

func freePort(t *testing.T) int {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port
}

// The standby runs only while it has the addresses, so its libpq asks no name server.
func TestRealStandbyStreamsWithoutDNS(t *testing.T) {
	ctx, primary := t.Context(), agenttest.RealAgent(t, "")
	primary.NeedsReload(t)
	primary.Promoted(t)
	primary.SQL(t, "ALTER ROLE postgres PASSWORD 'sesame'")
	primary.Down(t, pg.Fast)
	demandTheName(t, primary)
	standby, port := primary.Copied(t), freePort(t)
	primary.Conf.Port = port
	primary.UseInstance()
	listenAt := func(address string) {
		primary.Configure(t, fmt.Sprintf("ssl = on\nport = %d\nlisten_addresses = '%s'\n", port, address))
		require.NoError(t, os.RemoveAll(filepath.Join(primary.Conf.DataDir, "standby.signal")))
		primary.Run(t, "pg_ctl", "start", "-w", "-D", primary.Conf.DataDir, "-l", primary.Conf.LogPath)
	}
	listenAt("127.0.0.1")
	standby.Configure(t, fmt.Sprintf("wal_retrieve_retry_interval = '100ms'\nprimary_conninfo = 'host=lost.test,"+
		"primary.test port=%d user=postgres sslmode=verify-full sslrootcert=server.crt passfile=passwords'\n", port))
	autoConf := func() string {
		text, err := os.ReadFile(filepath.Join(standby.Conf.DataDir, "postgresql.auto.conf"))
		require.NoError(t, err)
		return string(text)
	}
	own := autoConf()

	environ := []string{recordfile.DirVariable + "=" + t.TempDir(), "HA_RSCTMP=" + t.TempDir()}
	standby.Host = system.LocalHost("", environ)
	standby.Assemble()
	dns := namestest.Serve(t, recordfile.AddressBook(environ, "*"))
	dns.Set("lost.test", "127.0.0.8", "127.0.0.9")
	dns.Set("primary.test", "127.0.0.1")
	hosts, err := standby.DB.HostNames(ctx, nil)
	require.NoError(t, err)
	standby.Remember(func(m *assembly.ActionState) { m.Names = hosts })
	_, err = standby.Addresses.LookUp(ctx)
	require.NoError(t, err)

	// The node boots while DNS is away.
	dns.Delay(namestest.Dead)
	dns.NewProcess()
	standby.LoseState()
	require.NoError(t, os.Remove(recordfile.AddressBook(environ, standby.Req.Instance).Copy))
	standby.Addresses.BeforeConnect(ctx)
	require.Contains(t, autoConf(), "127.0.0.8,127.0.0.9,127.0.0.1")
	require.NoError(t, standby.Server.StartStandby(ctx))
	const sender = "SELECT sender_host FROM pg_stat_wal_receiver WHERE status = 'streaming'"
	standby.AwaitSQL(t, sender, "primary.test")
	asking, cancel := context.WithTimeout(ctx, 4*time.Second) // a resolver waits longer
	defer cancel()
	server, err := standby.DB.FirstServer(asking)
	require.NoError(t, err)
	require.True(t, server.Primary)

	// The primary gets another address, which only a slow name server tells.
	primary.Down(t, pg.Fast)
	standby.AwaitSQL(t, sender, "")
	listenAt("127.0.0.2")
	dns.Set("primary.test", "127.0.0.2")
	dns.Delay(3 * names.Prompt)
	dns.NewProcess()
	_, err = standby.Addresses.LookUp(ctx)
	require.NoError(t, err)
	dns.NewProcess()
	standby.Addresses.BeforeConnect(ctx)
	standby.AwaitSQL(t, sender, "primary.test")

	standby.Down(t, pg.Fast)
	dns.Delay(0)
	require.Eventually(t, func() bool { // a busy machine may be late
		standby.Remember(func(m *assembly.ActionState) { m.NamesFailedAt = time.Time{} })
		standby.Addresses.BeforeConnect(ctx)
		return autoConf() == own
	}, time.Minute, timing.ConnectInterval)
}
