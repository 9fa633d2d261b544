//go:build realpg

package pg

import (
	"context"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// These tests give the same connection string to psql and to this package. Both connect to a mirror, which asks for a
// password and then reports in an error what it has seen.

type mirror struct {
	*server     // has the data directory, and the user's own
	port    int // on loopback, and of the socket
	calls   atomic.Int64
	tls     atomic.Pointer[tls.Config]
}

func newMirror(t *testing.T) *mirror {
	m := &mirror{server: newServer(t)}
	m.cfg.User.Home = m.dir
	for _, dir := range []string{m.file("data"), m.file(".postgresql")} {
		require.NoError(t, os.Mkdir(dir, 0o700))
		m.own(dir)
	}
	m.put("data/PG_VERSION", fmt.Sprintln(here.Major), 0o600)
	m.put(".pgpass", "127.0.0.1:*:*:*:by address\nlocalhost:*:replication:rep:by name\n*:*:*:*:of home\n", 0o600)
	tcp := must(net.Listen("tcp", "127.0.0.1:0"))
	m.port = tcp.Addr().(*net.TCPAddr).Port
	socket := query.AddressOf(m.file("socket"), m.port)
	for _, l := range []net.Listener{tcp, must(net.Listen("unix", socket))} {
		t.Cleanup(func() { l.Close() })
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go m.answer(conn)
			}
		}()
	}
	m.own(socket)
	return m
}

func (m *mirror) put(name, text string, mode os.FileMode) {
	require.NoError(m.t, os.WriteFile(m.file(name), []byte(text), mode))
	require.NoError(m.t, os.Chmod(m.file(name), mode))
	m.own(m.file(name))
}

func (m *mirror) answer(conn net.Conn) {
	defer conn.Close()
	way := conn.LocalAddr().Network()
	for {
		client := pgproto3.NewBackend(conn, conn)
		message, err := client.ReceiveStartupMessage()
		if err != nil {
			return
		}
		m.calls.Add(1) // before the answer, for which the client waits
		if start, is := message.(*pgproto3.StartupMessage); is {
			tellSeen(client, way, start.Parameters)
			return
		}
		config := m.tls.Load()
		if _, is := message.(*pgproto3.SSLRequest); !is || config == nil {
			conn.Write([]byte("N"))
			continue
		}
		conn.Write([]byte("S"))
		secure := tls.Server(conn, config)
		if secure.Handshake() != nil {
			return
		}
		state := secure.ConnectionState()
		conn, way = secure,
			fmt.Sprintf("%s with %d certificates", tls.VersionName(state.Version), len(state.PeerCertificates))
	}
}

func tellSeen(client *pgproto3.Backend, way string, parameters map[string]string) {
	client.Send(&pgproto3.AuthenticationCleartextPassword{})
	client.Flush()
	client.SetAuthType(pgproto3.AuthTypeCleartextPassword)
	message, _ := client.Receive()
	password, is := message.(*pgproto3.PasswordMessage)
	if !is || password.Password == "" { // libpq hangs up where it has none
		return
	}
	seen := fmt.Sprintf("%s, user %q, password %q, options %q, name %q",
		way, parameters["user"], password.Password, parameters["options"],
		strings.TrimSuffix(parameters["application_name"], "psql"))
	client.Send(&pgproto3.ErrorResponse{
		Severity: "FATAL", Code: "28P01", Message: "<" + hex.EncodeToString([]byte(seen)) + ">",
	})
	client.Flush()
}

// The outcomes of a connection string, other than what the mirror saw.
const (
	notTried = "refused before a connection"
	notLetIn = "no login"
)

var reflection = regexp.MustCompile(`<([0-9a-f]+)>`)

// seenIn returns the mirror's first report in the text.
func seenIn(said string) string {
	if found := reflection.FindStringSubmatch(said); found != nil {
		return string(must(hex.DecodeString(found[1])))
	}
	return notLetIn
}

// heedsHome is the first version of libpq that looks for the user's files where HOME says.
const heedsHome = 15

// byLibpq runs psql where the WAL receiver runs, and as its user.
func (m *mirror) byLibpq(conninfo string) (outcome, said string) {
	before, env := m.calls.Load(), []string{"PGDATABASE=replication"}
	if here.Major < heedsHome {
		env = append(env, "PGPASSFILE="+m.file(".pgpass"), "PGSERVICEFILE="+m.file(".pg_service.conf"))
	}
	out, err := runner.Run(m.t.Context(), runner.Cmd{
		Path: m.cfg.Program("psql"), Args: []string{"-X", "-w", "-d", conninfo, "-c", ""}, User: &m.cfg.User,
		Dir: m.cfg.DataDir, Env: env,
	})
	require.NoError(m.t, err)
	if m.calls.Load() == before {
		return notTried, out.Stderr
	}
	return seenIn(out.Stderr), out.Stderr
}

func (m *mirror) byUs(conninfo string) (outcome string, err error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), pgtest.Patience)
	defer cancel()
	c, err := m.ReadConninfo(ctx, conninfo)
	if err != nil {
		assert.True(m.t, IsConninfoRefused(err), "%s: %v", conninfo, err)
		return notTried, err
	}
	configs, err := m.Configs(ctx, c)
	for _, config := range configs {
		config.RuntimeParams["application_name"] = c.ApplicationName()
		if _, err = pgconn.ConnectConfig(ctx, config); !query.IsRefused(err) {
			break
		}
	}
	return seenIn(err.Error()), err
}

// compare checks that libpq and this package agree, and returns the outcome and this package's error.
func (m *mirror) compare(conninfo string) (string, error) {
	m.t.Helper()
	want, said := m.byLibpq(conninfo)
	got, err := m.byUs(conninfo)
	assert.Equal(m.t, want, got, "%s\nlibpq: %s\nhere: %v", conninfo, said, err)
	return got, err
}

// settings are keywords with values, right and wrong. None leads away from the mirror.
var settings = func() (all [][2]string) {
	numbers := []string{
		"1", "10", "0", "-1", "+5", " 7 ", "010", "128", "32768", "10s", "on", "1.5", "0x10", "", "2147483648",
	}
	versions := []string{"TLSv1.2", "tlsv1.2", "TLSV1.3", "1.2", "TLS1.2", ""}
	for _, one := range []struct {
		keywords string
		values   []string
	}{
		{"keepalives", []string{"0", "1", "2", "on", "1s"}},
		{"keepalives_idle keepalives_interval keepalives_count tcp_user_timeout", numbers},
		{"connect_timeout", []string{"60", "0", "-1", " 60 ", "5s", ""}},
		{"user password application_name options", []string{
			"rep", "repl$prod", "two words", `it's`, `a\b`, "a=b", "a&b%", "é", "",
		}},
		{"sslmode", []string{"disable", "allow", "prefer", "require", "Require", "verify_full", ""}},
		{"gssencmode channel_binding", []string{"disable", "prefer", "off", ""}},
		{"ssl_min_protocol_version ssl_max_protocol_version", versions},
		{"ssl_min_protocol_version", []string{"TLSv1", "TLSv1.1"}},
		{"target_session_attrs", []string{"any", "read-write", "primary", "prefer-standby", "master", ""}},
		{"require_auth", []string{
			"password", "md5,password", "!md5", "!md5,password", "password,password", "password,oauth", "scram",
			"md5, password", "md5", "",
		}},
		{"sslcertmode", []string{"disable", "allow", "prefer"}},
		{"sslnegotiation", []string{"postgres", "tls", ""}},
		{"load_balance_hosts", []string{"disable", "on"}},
		{"min_protocol_version max_protocol_version", []string{"3.0", "3", "3.1", ""}},
		{"passfile", []string{"relative", "../.pgpass", "./sub/../relative", "open", "missing", "~/.pgpass"}},
		{"service", []string{"full", "empty", "twice", "blank", "nested", "typo", "wrong", "missing", "ful", ""}},
		{"requiressl", []string{"0", "1"}},
		{"sslcompression sslsni gssdelegation gsslib krbsrvname sslpassword sslcrl sslcrldir sslcert sslkey authtype " +
			"tty", []string{"1", "x"}},
		{"keepalive_idle sslmod username database timeout ssl Host ssl2 servicefile", []string{"1"}},
	} {
		for keyword := range strings.FieldsSeq(one.keywords) {
			for _, value := range one.values {
				all = append(all, [2]string{keyword, value})
			}
		}
	}
	return all
}()

const services = `# of the test
user=nobody
[other]
nonsense
  [full] and more
user=of a service
  password='with quotes' 
# options=-c comment=1
application_name= n1
passfile=relative
[empty]
[twice]
user=first
user=second
[blank]
user = rep
[nested]
service=full
[typo]
sslmod=require
[wrong]
keepalives_idle=10s
[twice]
password=of a later section
`

// spell writes settings in one of the two forms, with one of the ways to quote, or with none.
func spell(random *rand.Rand, pairs [][2]string) string {
	var parts []string
	if random.IntN(3) == 0 {
		for _, p := range pairs {
			encode := []*strings.Replacer{
				strings.NewReplacer("%", "%25", " ", "%20", "&", "%26", "=", "%3d", "/", "%2F", "e", "%65"),
				strings.NewReplacer(),
			}
			parts = append(parts, p[0]+"="+encode[random.IntN(5)/4].Replace(p[1]))
		}
		return []string{"postgresql://", "postgres://u@", "postgresql://u:p%40ss?@/", "postgres://:@"}[random.IntN(4)] +
			"?" + strings.Join(parts, "&")
	}
	for _, p := range pairs {
		escaped := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(p[1])
		value := []string{"'" + escaped + "'", strings.ReplaceAll(escaped, " ", `\ `), p[1]}[random.IntN(5)/2]
		parts = append(parts, p[0]+[]string{"=", "=", " = ", "=\t"}[random.IntN(4)]+value)
	}
	return strings.Join(parts, []string{" ", "  ", "\n"}[random.IntN(3)])
}

func TestRealConninfoMeansWhatLibpqMakesOfIt(t *testing.T) {
	m := newMirror(t)
	text := services
	if here.Major < 13 { // libpq 12 keeps spaces at the end of a line, and this package does not
		text = strings.ReplaceAll(text, " \n", "\n")
	}
	m.put(".pg_service.conf", text, 0o644)
	m.put("data/relative", "*:*:*:*:of the data directory\n", 0o600)
	m.put("data/open", "*:*:*:*:readable by all\n", 0o644)
	port, socket, dead := itoa(m.port), m.file("socket"), m.file("data")
	places := [][][2]string{
		{{"host", "127.0.0.1"}, {"port", port}},
		{{"host", socket}, {"port", port}},
		{{"host", dead + ",127.0.0.1"}, {"port", "1," + port}},
		{{"hostaddr", "127.0.0.1"}, {"port", "+" + port}},
		{{"host", "localhost"}, {"hostaddr", "127.1"}, {"port", port}},
		{{"host", "primary.test"}, {"hostaddr", "0177.0.0.0x1"}, {"port", port}},
		{{"host", dead + ","}, {"hostaddr", ",127.0.0.1"}, {"port", port}},
	}
	for _, wrong := range []string{
		"hostaddr=localhost port=" + port, "hostaddr=127.0.0.1/8 port=" + port, "hostaddr=127.0.0.256 port=" + port,
		"host=127.0.0.1 port=65536", "host=127.0.0.1 port=postgres", "host=127.0.0.1 port=" + port + "," + port,
		"host=" + socket + "," + socket + " hostaddr=127.0.0.1 port=" + port, "postgresql://127.0.0.1:" + port + "?&",
	} {
		got, _ := m.compare(wrong)
		assert.Equal(t, notTried, got, wrong)
	}
	random := rand.New(rand.NewPCG(32, 3))
	outcomes := map[string]int{}
	for _, one := range settings { // each alone, and among others
		m.compare(fmt.Sprintf("host=127.0.0.1 port=%s %s='%s'", port, one[0],
			strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(one[1])))
		for range 2 {
			pairs := append(append([][2]string{}, places[random.IntN(len(places))]...), one)
			for range random.IntN(3) {
				pairs = append(pairs, settings[random.IntN(len(settings))])
			}
			got, _ := m.compare(spell(random, pairs))
			outcomes[got]++
		}
	}
	require.Greater(t, outcomes[notTried], 50)
	require.Greater(t, len(outcomes), 20, "libpq has logged in, in many ways")
}

func TestRealServiceOfTheSystem(t *testing.T) {
	if !strings.HasPrefix(here.Bin, "/usr/lib/postgresql/") {
		t.Skip("the directory for configuration of that installation is outside of the sandbox")
	}
	m := newMirror(t)
	path := filepath.Join(m.Libpq().SystemDirs(t.Context())[0], "pg_service.conf")
	require.NoFileExists(t, path)
	t.Cleanup(func() { os.Remove(path) })
	require.NoError(t,
		os.WriteFile(path, []byte("[ha]\nuser=of the system\n[both]\nuser=of the system\npassword=not added\n"), 0o644))
	m.put(".pg_service.conf", "[both]\nuser=own\n", 0o600)
	for service, want := range map[string]string{
		"ha": `user "of the system"`, "both": `user "own", password "by address"`, "none": notTried,
	} {
		got, _ := m.compare(fmt.Sprintf("host=127.0.0.1 port=%d service=%s", m.port, service))
		require.Contains(t, got, want)
	}
}

// Debian has one libpq for all versions of PostgreSQL.
func TestRealLibpqNewerThanTheServer(t *testing.T) {
	since(t, 14, "libpq knows target_session_attrs=primary")
	m := newMirror(t)
	m.put("data/PG_VERSION", "12\n", 0o600)
	got, _ := m.compare(
		fmt.Sprintf("host=127.0.0.1 port=%d target_session_attrs=primary channel_binding=prefer", m.port))
	require.Contains(t, got, "by address")
}
