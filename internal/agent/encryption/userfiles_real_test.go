//go:build realpg

package encryption_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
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
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// selfSigned returns a certificate and its key, in PEM.
func selfSigned(t *testing.T, name string) (certificate, key string) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	own := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	signed, err := x509.CreateCertificate(rand.Reader, own, own, private.Public(), private)
	require.NoError(t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}))
}

func put(t *testing.T, a agenttest.RealInstance, dir string, files map[string]string) {
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for name, text := range files {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.NoError(t, os.Chown(path, int(a.Conf.User.UID), int(a.Conf.User.GID)))
	}
}

// The files of the system user's are for a provider's database, except for the certificate of the role "named".
func TestRealFilesForOtherServers(t *testing.T) {
	server, serverKey := selfSigned(t, "server")
	provider, providerKey := selfSigned(t, "provider")
	named, namedKey := selfSigned(t, "named")

	primary := agenttest.RealAgent(t, "")
	primary.Since(t, 15, "an older libpq does not heed HOME")
	primary.Promoted(t)
	primary.SQL(t, "CREATE ROLE named LOGIN REPLICATION; CREATE ROLE locked NOLOGIN REPLICATION")
	primary.Down(t, pg.Fast)
	put(t, primary, primary.Conf.DataDir, map[string]string{
		"server.crt": server, "server.key": serverKey, "clients.crt": named,
		"pg_hba.conf": "local all all peer\nhostnossl replication all all reject\n" +
			"hostssl replication named all cert\nhost replication all all trust\n",
	})
	primary.Configure(t, "ssl = on\nssl_ca_file = 'clients.crt'\nwal_retrieve_retry_interval = '100ms'\n")
	template := primary.Copied(t)
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	primary.Conf.Port = listener.Addr().(*net.TCPAddr).Port
	require.NoError(t, listener.Close())
	primary.UseInstance()
	primary.Configure(t, fmt.Sprintf("port = %d\nlisten_addresses = '127.0.0.1'\n", primary.Conf.Port))
	primary.Run(t, "pg_ctl", "start", "-w", "-D", primary.Conf.DataDir, "-l", primary.Conf.LogPath)

	type files = map[string]string
	for name, c := range map[string]struct {
		conninfo string
		files    files
		ignores  pg.UserFiles
		fails    bool // as the administrator has asked for
		exempt   bool
	}{
		"root.crt": {files: files{"root.crt": provider}, ignores: pg.UserFiles{Roots: true}},
		"all": {
			files:   files{"root.crt": provider, "postgresql.crt": provider, "postgresql.key": providerKey},
			ignores: pg.UserFiles{Roots: true, Identity: true},
		},
		"no key": {
			conninfo: "sslmode=require", files: files{"postgresql.crt": provider}, ignores: pg.UserFiles{Identity: true},
		},
		"needed certificate": {
			conninfo: "user=named", ignores: pg.UserFiles{Roots: true},
			files: files{"root.crt": provider, "postgresql.crt": named, "postgresql.key": namedKey},
		},
		"right root.crt":  {files: files{"root.crt": server}},
		"sslmode is set":  {conninfo: "sslmode=require", files: files{"root.crt": provider}, fails: true},
		"inline password": {conninfo: "password=sesame", files: files{"root.crt": provider}, exempt: true},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, a := t.Context(), template.Copied(t)
			a.Conf.User.Home = a.Conf.Host
			a.UseInstance()
			dir := filepath.Join(a.Conf.Host, ".postgresql")
			put(t, a, dir, c.files)
			a.Configure(t, fmt.Sprintf("primary_conninfo = 'host=127.0.0.1 port=%d %s'\n", primary.Conf.Port, c.conninfo))
			require.NoError(t, a.Server.StartStandby(ctx))
			monitor := func() query.Status {
				a.Remember(func(m *assembly.ActionState) { m.TLSFilesTriedAt = time.Time{} })
				status, err := a.Server.AwaitStatus(ctx)
				require.NoError(t, err)
				a.TLS.KeepUnrelatedFilesOut(ctx, status)
				a.TLS.Monitor(ctx, status, nil)
				return status
			}
			own, err := a.DB.Conninfo(ctx)
			require.NoError(t, err)
			client := pg.New(pg.Config{BinDir: a.Conf.BinDir, PGData: a.Conf.DataDir, User: a.Conf.User})
			_, err = client.TryReplication(ctx, own)
			if c.fails {
				require.True(t, query.IsCertificate(err), err)
				monitor()
				require.Zero(t, monitor().Route)
				return
			}
			require.NoError(t, err, "the connections of pgsqlms")
			dsn, _, err := client.Libpq().ForProgram(ctx, own, "", 15)
			require.NoError(t, err)
			a.Run(t, "psql", "-Xc", "IDENTIFY_SYSTEM", dsn+" replication=true")
			if c.exempt {
				published := a.Cluster.(*agenttest.FakeCluster).Attributes
				require.Eventually(t, func() bool { monitor(); return published["b tls-pgsqld"] != "" },
					time.Minute, 100*time.Millisecond)
				require.Contains(t, published["b tls-pgsqld"], "exempt")
				return
			}
			require.Eventually(t, func() bool { return monitor().Streams() }, 30*time.Second, 100*time.Millisecond)
			require.Equal(t, c.ignores, monitor().Route.Ignores)

			require.NoError(t, os.RemoveAll(dir))
			require.Eventually(t, func() bool { return monitor().Route == pg.Route{} },
				time.Minute, 100*time.Millisecond)
		})
	}
}
