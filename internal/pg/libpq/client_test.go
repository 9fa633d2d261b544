package libpq

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Package pg compares what is accepted and rejected with the real libpq. These tests cover the messages, and what a
// single version cannot show.

func newClient(t *testing.T, version int) Client {
	system := t.TempDir()
	return Client{
		Version: version, User: "postgres", Home: t.TempDir(), Dir: "/data",
		SystemDirs: func() []string { return []string{system} }, As: func(do func() error) error { return do() },
	}
}

func TestRefusalsNameTheKeywordAndNoValue(t *testing.T) {
	for text, want := range map[string]string{
		"keepalives_idle=10s":                "keepalives_idle is not a whole number, expected one without a unit",
		"keepalives_idle= password=hunter2":  "keepalives_idle is not a whole number, expected one without a unit",
		"keepalives_count=0":                 "keepalives_count is 0, expected 1 to 127",
		"keepalives=on":                      "keepalives is not a whole number, expected 1 or 0",
		"password=hunter2 keepalive_idle=10": `keyword "keepalive_idle" is unknown, expected keepalives_idle`,
		"sslmod=require":                     `keyword "sslmod" is unknown, expected sslmode`,
		"database=postgres":                  `keyword "database" is unknown`,
		"password=my hunter=2": "a keyword is unknown; it may be the rest of a password that needs " +
			"quotes",
		"password=my hunter2": "at character 20: expected a keyword of small letters, followed by =",
		"gssencmode=hunter2": "gssencmode has an unknown value, expected one of disable, prefer, " +
			"require",
		"hostaddr=n1":            "hostaddr is not an IP address; a name belongs into host",
		"host= password=hunter2": "host has a blank, = or @, expected a name, an address or a directory",
		"host='n1, n2'":          "host has a blank, = or @, expected a name, an address or a directory",
		"require_auth=md5":       "keyword require_auth needs libpq 16, and this is libpq 15",
		"tty=1":                  "keyword tty is gone since libpq 14, and this is libpq 15",
		"sslrootcert=system":     "sslrootcert=system needs libpq 16, and this is libpq 15",
		"ssl_max_protocol_version=TLSv1.1": "ssl_max_protocol_version is lower than ssl_min_protocol_version, " +
			"whose default is TLSv1.2",
		"host=n1,n2 port=5432,hunter2 user=rep": "port is not a number from 1 to 65535",
	} {
		_, err := newClient(t, 15).Read("host=h " + text)
		assert.ErrorIs(t, err, ErrRefused, text)
		assert.EqualError(t, err, want, text)
	}
}

func TestVersions(t *testing.T) {
	for text, since := range map[string]int{
		"channel_binding=require": 13, "target_session_attrs=primary": 14, "sslrootcert=system": 16,
		"sslmode=require sslnegotiation=direct": 17, "require_auth=oauth": 18, "servicefile=x": 19,
		"oauth_ca_file=x": 19, "invented_later=1": Newest + 1,
	} {
		_, err := newClient(t, since-1).Read("host=h " + text)
		assert.ErrorIs(t, err, ErrRefused, text)
		_, err = newClient(t, since).Read("host=h " + text)
		assert.NoError(t, err, text)
	}
}

func TestRelativePathsBeginWhereTheClientRuns(t *testing.T) {
	values, err := newClient(t, 16).Read("host=h passfile=../pass sslcert=c sslkey=/k sslrootcert=system sslcrl=''")
	require.NoError(t, err)
	require.Equal(t, Values{
		"host": "h", "passfile": "/data/../pass", "sslcert": "/data/c", "sslkey": "/k", "sslrootcert": "system",
		"sslcrl": "", "sslmode": "verify-full",
	}, values)
}

func TestServiceThatCannotBeRead(t *testing.T) {
	c := newClient(t, 15)
	values, err := c.Read("service=ha application_name=n1")
	require.ErrorIs(t, err, ErrRefused)
	require.ErrorContains(t, err, c.Home+"/.pg_service.conf or "+c.SystemDirs()[0]+"/pg_service.conf")
	require.Equal(t, "n1", values["application_name"], "what the string itself says is known")

	require.NoError(t, syscall.Mkfifo(filepath.Join(c.Home, ".pg_service.conf"), 0o600))
	_, err = c.Read("service=ha")
	require.ErrorContains(t, err, "is not a regular file")

	c = newClient(t, 15)
	require.NoError(t,
		os.WriteFile(filepath.Join(c.Home, ".pg_service.conf"), []byte("[ha]\nldap://directory.test/x\n"), 0o600))
	_, err = c.Read("service=ha")
	require.ErrorContains(t, err, "LDAP")
	require.NotErrorIs(t, err, ErrRefused, "libpq can do that")

	c.As = func(func() error) error { return context.DeadlineExceeded }
	_, err = c.Read("service=ha")
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NotErrorIs(t, err, ErrRefused, "it is not known")
}
