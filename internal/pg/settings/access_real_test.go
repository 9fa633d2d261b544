//go:build realpg

package settings

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/pgtest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRealAccessRules(t *testing.T) {
	s := newServer(t)
	path := filepath.Join(s.DataDir, "pg_hba.conf")
	read := func() string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(text)
	}
	trials := 0
	nodes := func() ([]string, error) { trials++; return []string{"203.0.113.2"}, nil }
	apply := func(rules ...string) (refusal string) {
		wanted := List{"work_mem": "5MB"}.WithAccessRules(rules)
		_, err := ApplyAccess(t.Context(), s.Config, wanted, nodes)
		require.NoError(t, err)
		change, err := Apply(t.Context(), s.Config, wanted)
		require.NoError(t, err)
		file, err := readAutoConf(s.Config)
		require.NoError(t, err)
		assert.NotContains(t, file, "hunter2")
		refused, waiting := file.notes().Missing(wanted)
		assert.Empty(t, waiting)
		assert.Equal(t, len(rules)+len(refused) > 0, change.HasRules)
		return refused[Access]
	}
	const own, rule = "local all all peer\nhost replication all 203.0.113.2/32 md5\n", "host shop hunter2 all md5"
	require.NoError(t, os.WriteFile(path, []byte(own), 0o600))
	require.NoError(t, ValidateAccess(t.Context(), s.Config, List{Access: rule}, nodes))
	require.Equal(t, own, read())

	require.Empty(t, apply(rule), "before the start")
	managed := read()
	require.NoError(t, s.control("start"))
	assert.Equal(t, "{shop}", s.sql("select database from pg_hba_file_rules"))
	trials = 0
	assert.Empty(t, apply(rule))
	assert.Zero(t, trials)

	for wrong, why := range map[string]string{
		"host a a 10.0.0.0/99 md5": "invalid CIDR mask", "hostssl a a all md5": "ssl is off",
		"local all all md5":                          "the agent",
		"host replication all 203.0.113.0/24 reject": "replication from",
		"host a a all radius radiussecrets=hunter2":  "a secret",
	} {
		assert.Contains(t, apply(rule, wrong), why)
		assert.Equal(t, managed, read())
	}

	require.NoError(t, os.WriteFile(path, []byte(managed+"host a a all ldap hunter2\n"), 0o600))
	assert.Contains(t, apply(), "outside the block")
	require.NoError(t, os.WriteFile(path, []byte(strings.Replace(managed, rule, "edited", 1)), 0o600))
	require.NoError(t, os.Chmod(path, 0o400))
	assert.Contains(t, apply(rule), "cannot write")
	require.NoError(t, os.Chmod(path, 0o600))
	assert.Empty(t, apply(rule))
	assert.Equal(t, managed, read())

	assert.Empty(t, apply())
	assert.Equal(t, own, read())
	left, _ := filepath.Glob(filepath.Join(s.DataDir, tempPrefix+"*"))
	assert.Empty(t, left)
}

// applyRule has the server's own pg_hba.conf begin with text, and returns why a managed rule is refused beside it.
func (s server) applyRule(t *testing.T, text, rule string) (refusal error) {
	t.Helper()
	const own = "local all all peer\nhost replication all 203.0.113.2/32 md5\n"
	require.NoError(t, os.WriteFile(filepath.Join(s.DataDir, "pg_hba.conf"), []byte(text+own), 0o600))
	return ValidateAccess(t.Context(), s.Config, List{Access: rule}, func() ([]string, error) {
		return []string{"203.0.113.2"}, nil
	})
}

func TestRealRulesWithOAuth(t *testing.T) {
	s := newServer(t)
	if major, err := pg.New(s.Config).Version(); assert.NoError(t, err) && major < oauthMajor {
		t.Skip("this version lacks the method oauth")
	}
	const oauth = `host shop all 192.0.2.0/24 oauth issuer="https://login.example.com" scope=openid`
	require.ErrorContains(t, s.applyRule(t, "", oauth), "oauth_validator_libraries")
	require.NoError(t, os.WriteFile(filepath.Join(s.DataDir, autoConfName),
		[]byte("oauth_validator_libraries = 'validator'\n"), 0o600))
	assert.NoError(t, s.applyRule(t, "", oauth))
	assert.NoError(t, s.applyRule(t, oauth+"\n", "host shop shop 198.51.100.0/24 scram-sha-256"))
}

// Up to PostgreSQL 13, a backslash does not continue a comment. The rule after it then locks the agent out.
func TestRealCommentIsContinuedAsTheServerDoesIt(t *testing.T) {
	s := newServer(t)
	require.NoError(t, s.control("start"))
	refusal := s.applyRule(t, "# C:\\\nlocal all all reject\n", "host shop shop 198.51.100.0/24 md5")
	rejects := s.sql("select count(*) from pg_hba_file_rules where auth_method = 'reject'") == "1"
	assert.Equal(t, rejects, refusal != nil, "%v", refusal)
	t.Log("the server reads the rule:", rejects)
}

func TestRealDemandForTLS(t *testing.T) {
	s := newServer(t)
	const own = "local all all peer\nhost replication all 203.0.113.0/24 md5\n"
	path := filepath.Join(s.DataDir, "pg_hba.conf")
	require.NoError(t, os.WriteFile(path, []byte(own), 0o600))
	require.NoError(t, s.control("start"))
	demand := func(ssl string, d TLSDemand) string {
		require.NoError(t, Write(t.Context(), s.Config, "ssl", ssl))
		_, err := DemandTLS(t.Context(), s.Config, d, func() ([]string, error) { return []string{"203.0.113.2"}, nil })
		require.NoError(t, err)
		return s.sql("select concat(string_agg(address, ' ')) from pg_hba_file_rules where type = 'hostnossl'")
	}
	two, three := netip.MustParseAddr("203.0.113.2"), netip.MustParseAddr("203.0.113.3")
	both := TLSDemand{Add: []conftext.TLSRule{
		{Database: conftext.Replication, Role: "rep", From: two}, {Database: conftext.Replication, Role: "rep", From: three},
	}}
	assert.Equal(t, "203.0.113.2 203.0.113.3", demand("on", both))
	assert.Equal(t, "203.0.113.3", demand("on", TLSDemand{Exempt: []netip.Addr{two}}), "the other line stays")
	assert.Empty(t, demand("off", both))
	demand("on", both)
	assert.Empty(t, demand("on", TLSDemand{File: path, End: true}))
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	assert.Equal(t, own, string(text))

	const strict = "local all all peer\nhostssl replication all 203.0.113.0/24 md5\n"
	for more, want := range map[string]string{
		"":                       "",
		"host all all all md5\n": "",
		"host replication rep all reject\nhost replication all all md5\n": "",
		"host replication rep 203.0.113.3/32 md5\n":                       "203.0.113.3",
		"host replication +group all md5\n":                               "203.0.113.2 203.0.113.3",
		"host replication rep alias.example md5\n":                        "203.0.113.2 203.0.113.3",
	} {
		require.NoError(t, os.WriteFile(path, []byte(strict+more), 0o600))
		assert.Equal(t, want, demand("on", both), "only what this admits without TLS gets a line: %s", more)
	}
}

func TestRealALatin1NameInTheRulesOfAServerWithoutEncoding(t *testing.T) {
	s := newServer(t)
	require.NoError(t, os.RemoveAll(s.DataDir))
	require.NoError(t, machine.Tool("initdb", "-D", s.DataDir, "--no-sync", "--encoding=SQL_ASCII", "--locale=C"))
	require.NoError(t, machine.Configure(filepath.Join(s.DataDir, "postgresql.conf"), pgtest.Basics(s.DataDir)...))
	const name = "m\xfcller"
	rules := "local all all peer\nlocal all " + name + " reject\n"
	require.NoError(t, os.WriteFile(filepath.Join(s.DataDir, "pg_hba.conf"), []byte(rules), 0o600))
	require.NoError(t, s.control("start"))

	snapshot, err := s.snapshot("NONE")
	require.NoError(t, err)
	read, err := snapshot.Rules.Get()
	require.NoError(t, err)
	require.Len(t, read, 2)
	assert.Equal(t, name, read[1].Users)
}
