package settings

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/runner"
)

func accept(autoConf, []string) error { return nil }

func TestAnyValueSurvivesTheParameterAndTheFile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		wanted := List(rapid.MapOf(rapid.SampledFrom([]string{"a", "b.c"}), rapid.StringMatching(`[a '"\\#=$~;]{0,8}`)).
			Draw(t, "wanted"))
		parsed, err := Parse(wanted.String())
		require.NoError(t, err)
		require.True(t, maps.Equal(wanted, parsed))

		const before = "# a comment\nprimary_conninfo = 'host=a'\n"
		file, _, err := revise(before, wanted, accept)
		require.NoError(t, err)
		require.True(t, maps.Equal(wanted, file.values().With(nil, "primary_conninfo", appliedNote)), file)
		_, again, _ := revise(file, wanted, func(autoConf, []string) error { return errors.New("tried again") })
		require.False(t, again.Written)
		file, _, _ = revise(file, nil, accept)
		require.Equal(t, autoConf(before), file)
	})
}

func TestRules(t *testing.T) {
	for _, word := range []string{
		"synchronous_standby_names=", "primary_slot_name=a", "primary_conninfo=host=a", "hot_standby=off",
		"recovery_target_time=now",
		"port=1", "data_directory=/a", "include=a", "pgsqlms.settings=", "session_preload_libraries=a",
		"work_mem=1\nfsync=off",
		"archive_command=AWS_SECRET_ACCESS_KEY=hunter2 put", "restore_command=get postgres://a:hunter2@b/",
		"a.api_key=hunter2",
		"ssl_passphrase_command=echo hunter2", "archive_command=put --password hunter2",
		"wal_level=Minimal", "max_wal_senders=0", "max_wal_senders=00", "max_wal_senders=0x0", "max_wal_senders= 0.5",
		"max_wal_senders=0x0.1",
		"unix_socket_group=a", "unix_socket_permissions=0", "db_user_namespace=on", "pre_auth_delay=60",
		"post_auth_delay=60",
		"allow_alter_system=off", "allow_alter_system=F", "allow_alter_system=0",
		"archive_command=/usr/bin/sshpass -p hunter2 scp",
		"archive_command=rsync --password-file=/a; put --token=hunter2",
		"archive_command=curl -H 'X-Token: hunter2'", "archive_command=curl https://a/b?token=hunter2",
		"archive_command=curl https://a/token/hunter2",
		"archive_command=put --key=/hunter2+a", "archive_command=echo hunter2 | gpg --passphrase-fd 0",
		"archive_command=RSYNC_PASSWORD=hunter2 rsync",
		"a.password=1234", "a.secret_id=hunter2", "a.options=token=hunter2", "application_name=password=hunter2",
		"archive_command=echo hunter2 | gpg --passphrase-fd=0",
		"archive_command=echo hunter2 | rsync --password-file=-",
		"archive_command=echo hunter2 | gpg --passphrase-file /dev/stdin",
		"archive_command=rsync --password-file=<(echo hunter2)",
		"archive_command=echo hunter2 | sshpass -f /dev/stdin scp",
		"archive_command=rsync --rsh='sshpass -p hunter2 ssh'",
		"a.header=Token hunter2", "a.auth=secret_hunter2", "archive_command=put --password=secret_hunter2",
	} {
		name, value, _ := strings.Cut(word, "=")
		require.NotNil(t, Refuse(name, value), word)

		// The agent keeps to the rules, too, if somebody sets the parameter by hand.
		file, change, err := revise("", List{name: value}, accept)
		require.NoError(t, err)
		assert.Equal(t, []string{refusedNote}, Names(file.values()), word)
		assert.NotContains(t, string(file)+change.Refused.String(), "hunter2")
	}
	for _, word := range []string{
		"password_encryption=scram-sha-256", "ssl_key_file=/run/secrets/a.key", "archive_command=cp %p /a/%f",
		"max_wal_senders=0xd",
		"allow_alter_system=True", "shared_preload_libraries=passwordcheck", "search_path=tokens,public",
		"default_tablespace=secrets",
		"archive_command=rsync --password-file=/etc/rsync.secret %p n2::tokens/%f",
		"archive_command=gpg --passphrase-file ~/passphrase -c %p",
		"archive_command=sshpass -f /run/secrets/ssh scp -o PasswordAuthentication=yes",
		"restore_command=RESTIC_PASSWORD_FILE=/a get --no-password",
		"archive_command=put --key=/etc/a.key s3://tokens/%f", "passwordcheck.min_password_length=12",
		"credcheck.password_ignore_case=on", "archive_command=''",
		"cron.database_name=tokens", "pgaudit.role=token_auditor", "a.databases=shop, tokens",
		"archive_command=pgbackrest --stanza=tokens archive-push %p",
		"archive_command=pgbackrest --stanza='token-db' archive-push %p",
	} {
		name, value, _ := strings.Cut(word, "=")
		assert.Nil(t, Refuse(name, value), word)
	}
}

func TestARejectedSettingLeavesTheOthersAlone(t *testing.T) {
	try := func(file autoConf, _ []string) error {
		values := file.values()
		if values["library"] == "missing" || values["a_ssl"] == "on" && values["z_certificate"] == "" {
			return &RejectedError{"no such file"}
		}
		return nil
	}
	file, _, _ := revise("", List{"library": "old"}, try)
	wanted := List{"library": "missing", "a_ssl": "on", "z_certificate": "a.crt"}
	file, change, err := revise(file, wanted, try)
	require.NoError(t, err)
	assert.Equal(t, wanted.With(List{"library": "old"}), file.values().With(nil, appliedNote, refusedNote))
	assert.Equal(t, List{"library": "no such file"}, change.Refused)
	refused, waiting := file.notes().Missing(wanted)
	assert.Equal(t, change.Refused, refused)
	assert.Empty(t, waiting)

	refused, waiting = file.notes().Missing(wanted.With(List{"library": "another"}))
	assert.Empty(t, refused, "the refusal was of another value")
	assert.Equal(t, []string{"library"}, waiting)

	_, change, _ = revise(file, wanted, try)
	assert.False(t, change.Written, "a monitor repeats neither the write nor the warning")
	assert.Empty(t, change.Refused)

	_, _, err = revise(file, wanted, func(autoConf, []string) error { return os.ErrDeadlineExceeded })
	require.Error(t, err, "a trial without a result accepts nothing")
}

func TestAChangeOnOneNodeIsUndone(t *testing.T) {
	wanted := List{"work_mem": "8MB"}
	file, change, _ := revise("Work_Mem 1MB\nwork_mem='2MB' # twice", wanted, accept)
	assert.Empty(t, change.Restored)
	assert.NotContains(t, string(file), "1MB")
	file, change, _ = revise(file+"work_mem = '3MB'\n", wanted, accept)
	assert.Equal(t, []string{"work_mem"}, change.Restored)
	assert.Equal(t, "8MB", file.values()["work_mem"])
}

func TestAConcurrentAlterSystemIsKept(t *testing.T) {
	c := pg.Config{DataDir: t.TempDir(), User: runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}}
	const theirs = "synchronous_standby_names = 'n2'\n"
	require.NoError(t, os.WriteFile(filepath.Join(c.DataDir, autoConfName), []byte(theirs), 0o600))
	require.ErrorIs(t, replaceAutoConf(t.Context(), c, "", "a = 1\n"), errChanged)
	file, err := readAutoConf(c)
	require.NoError(t, err)
	assert.Equal(t, autoConf(theirs), file)
}

func TestNormalize(t *testing.T) {
	for _, c := range [][4]string{
		{"16384", "integer", "8kB", "128MB"}, {"131072 kB", "integer", "8kB", "128MB"},
		{"0.5GB", "integer", "kB", "512MB"}, {"-1", "integer", "ms", "-1"}, {"0", "integer", "s", "0"},
		{"90s", "integer", "ms", "90s"}, {"60", "integer", "min", "1h"}, {"0600", "integer", "", "384"},
		{"0.90", "real", "", "0.9"}, {"500us", "real", "ms", "500us"}, {"lots", "integer", "kB", "lots"},
		{"TRUE", "bool", "", "on"}, {"Logical", "enum", "", "logical"}, {"1", "string", "", "1"},
	} {
		assert.Equal(t, c[3], normalize(c[0], c[1], c[2]), c)
	}
}

func TestDiffering(t *testing.T) {
	for _, c := range []struct {
		name     string
		one, two Setting
		differs  bool
	}{
		{"work_mem", Setting{Value: "4MB"}, Setting{Value: "8MB"}, true},
		{"cluster_name", Setting{Value: "a"}, Setting{Value: "b"}, false},
		{"ssl_cert_file", Setting{Value: "/etc/n1.crt"}, Setting{Value: "/etc/n2.crt"}, false},
		{"shared_buffers", Setting{Value: "1GB", Running: "2GB", Pending: true},
			Setting{Value: "2GB", Running: "2GB"}, true},
		{"shared_buffers", Setting{Value: "1GB", Running: "2GB", Pending: true},
			Setting{Value: "1GB", Running: "1GB"}, false},
		{"shared_buffers", Setting{Unknown: true, Running: "2GB", Pending: true},
			Setting{Value: "2GB", Running: "2GB"}, true},
		{"statement_timeout", Setting{Unknown: true}, Setting{Value: "1h"}, false},
	} {
		all := Snapshots{
			"n1": {Settings: map[string]Setting{c.name: c.one}}, "n2": {Settings: map[string]Setting{c.name: c.two}},
		}
		assert.Equal(t, c.differs, len(all.Differing()) > 0, "%+v", c)
	}
}

func TestTheAgentsKeepSizeIsNoDifference(t *testing.T) {
	all := Snapshots{
		"n1": {Settings: map[string]Setting{"wal_keep_size": {Value: "1GB"}}},
		"n2": {Settings: map[string]Setting{"wal_keep_size": {Value: "209MB"}}},
	}
	assert.Equal(t, []string{"wal_keep_size"}, all.Differing())
	all["n2"].Settings["pgsqlms.wal_keep_size"] = Setting{Value: "|209MB|"}
	assert.Empty(t, all.Differing())
}

func TestCompareRules(t *testing.T) {
	host := func(databases, users, address, method string) Rule {
		return Rule{
			Type: "host", Databases: databases, Users: users, Address: address, Netmask: "255.255.255.255",
			Method: method,
		}
	}
	app, deny, backup := host("app", "app", "10.0.0.9", "md5"), host("all", "all", "10.0.0.9", "reject"),
		host("replication", "barman", "10.0.0.8", "md5")
	ofNode := func(address string) []Rule {
		return []Rule{
			host("replication", "all", address, "reject"), host("postgres,replication", "replicator", address, "md5"),
		}
	}
	assert.True(t,
		CompareRules(append(ofNode("10.0.0.1"), app), append(ofNode("10.0.0.2"), app, app), "replicator").None())
	formerRole := host("postgres,postgres", "former", "10.0.0.1", "reject")
	assert.False(t, CompareRules([]Rule{formerRole}, nil, "replicator").None())
	formerRole.Type = "hostnossl"
	assert.True(t, CompareRules([]Rule{formerRole}, nil, "replicator").None(), "the agent's line")
	formerRole.Netmask = "255.255.255.0"
	assert.False(t, CompareRules([]Rule{formerRole}, nil, "replicator").None(), "a user's line for a network")
	assert.Equal(t, []Rule{backup}, CompareRules([]Rule{app, backup}, []Rule{app}, "replicator").Lacks)
	assert.True(t, CompareRules([]Rule{app, deny}, []Rule{deny, app}, "replicator").Reordered)
}

func TestATrialsReasonHasNoEnvironment(t *testing.T) {
	const output = "DEBUG:  postgres: PostmasterMain: initial environment dump:\n\tKEY=hunter2\nFATAL:  no such file\n"
	_, err := judgeTrial(output, nil)
	require.EqualError(t, err, "no such file")
}

func TestARefusedSettingCanBeRemoved(t *testing.T) {
	old := List{"max_wal_senders": "0", "pre_auth_delay": "60"}
	file, change, err := revise(autoConf("").with(old, Names(old)...).withNotes(Notes{Applied: old}), nil, accept)
	require.NoError(t, err)
	assert.Equal(t, Names(old), change.Changed)
	assert.Empty(t, file.values())
}

func TestCaution(t *testing.T) {
	for word, warns := range map[string]bool{
		"fsync=of": true, "fsync=FAL": true, "full_page_writes=n": true, "synchronous_commit=remote_write": true,
		"fsync=tr": false, "fsync=": false, "synchronous_commit=remote_apply": false,
	} {
		name, value, _ := strings.Cut(word, "=")
		assert.Equal(t, warns, Caution(name, value) != "", word)
	}
}

func TestPastedQuotes(t *testing.T) {
	for value, pasted := range map[string]bool{
		`'cp %p /x'`: true, `"cp %p /x"`: true, `''`: true, ` 'it''s' # a comment`: true, `'it\'s';`: true,
		``: false, `'`: false, `cp '%p' '/x'`: false, `'/my cp' %p '/x'`: false,
	} {
		assert.Equal(t, pasted, HasPastedQuotes("archive_command", value), value)
	}
	assert.False(t, HasPastedQuotes("search_path", `"$user"`))
	assert.True(t, HasPastedQuotes("search_path", `'"$user", public'`))
}

// Before PostgreSQL 14, a change of restore_command needs a restart, and stays pending behind the command line.
func TestASnapshotShowsTheCommandBehindTheFilter(t *testing.T) {
	filter, err := restored.FilterOptions{PauseFile: "/run/paused", PassesPartial: true}.Command()
	require.NoError(t, err)
	row := []string{restored.Setting, filter, "", "string", "", "postmaster", "command line", "t"}
	found := readSettings([][]string{row}, List{restored.Setting: "cp /archive/%f %p"}, nil, true)[restored.Setting]
	assert.Equal(t, "cp /archive/%f %p", found.Value)
	assert.False(t, found.OnCommandLine || found.Pending || found.NeedsRestart, "%+v", found)

	inOptions := List{restored.Setting: "get %f %p"}
	found = readSettings([][]string{row}, List{}, inOptions, true)[restored.Setting]
	assert.True(t, found.OnCommandLine, "start_opts overrides the files, with or without the filter")
}
