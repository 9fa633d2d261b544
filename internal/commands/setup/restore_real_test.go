//go:build realpg

package setup

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// newMember returns n1 with its blocks, and the files that it had before them.
func newMember(t *testing.T) (i *instance, templates texts) {
	i, like := newInstance(t), plannerIn(t, "10.0.0.3")
	i.Node, i.CIB, i.network, i.login, i.Layout.Major = like.Node, like.CIB, like.network, like.login, here.Major
	i.append(texts{local.HBAName: "host replication all 10.0.0.0/8 md5\nhost all all 10.1.2.0/24 md5"})
	control, err := i.DB.Control(t.Context())
	require.NoError(t, err)
	i.record(control.SystemIdentifier)
	templates = i.files()
	needed, err := i.neededSettings(t.Context(), false)
	require.NoError(t, err)
	for _, e := range append(i.hba().AccessEdits(hba.Occasion{First: true},
		[]netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}), i.SettingsEdit(needed)) {
		require.NoError(t, i.Apply(e))
	}
	return i, templates
}

func (i *instance) record(system string) {
	record := election.Record{Serial: 1, Node: "n1", History: wal.History{Timeline: 1}, System: system}
	i.CIB.Properties = map[string]string{crm.PropertyName(i.Resource): record.String()}
}

func (i *instance) files() texts {
	return texts{i.Layout.ConfigFile: setuptest.ContentOf(i.t, i.Layout.ConfigFile),
		i.Layout.HBAFile: setuptest.ContentOf(i.t, i.Layout.HBAFile)}
}

// overwrite writes files, with each old text replaced by the new one after it.
func (i *instance) overwrite(files texts, oldAndNew ...string) {
	for path, text := range files {
		require.NoError(i.t, i.writeCopy(path, strings.NewReplacer(oldAndNew...).Replace(text)))
	}
}

func (i *instance) runAgain() {
	i.Steps, i.Checks = nil, nil
	_, err := i.refreshBlocks(i.t.Context(), nil)
	require.NoError(i.t, err)
	require.False(i.t, i.Refused(), i.Checks)
	for _, s := range i.Steps {
		require.NoError(i.t, s.Do(i.t.Context(), nil))
	}
	require.NoError(i.t, i.CopyBlocks())
}

func TestRealOverwrittenBlocksComeBackAsTheyWere(t *testing.T) {
	i, templates := newMember(t)
	i.overwrite(i.files(), "host  replication  pg", "hostssl  replication  pg", "=3000'",
		"=3000 password=made-up'\nmax_connections = 200")
	i.runAgain()
	require.Empty(t, i.Steps)
	info, err := os.Stat(i.BlockCopyFile().Path)
	require.NoError(t, err)
	assert.EqualValues(t, 0o600, info.Mode())
	want := i.files()

	i.overwrite(templates)
	i.runAgain()
	assert.Equal(t, want, i.files())
	assert.NotContains(t, fmt.Sprint(i.Steps, i.Checks), "made-up")
	i.runAgain()
	assert.Empty(t, i.Steps)
	assert.Empty(t, i.Checks)
}

func TestRealSettingsComeBackWithoutACopy(t *testing.T) {
	i, templates := newMember(t)
	path := i.Layout.ConfigFile
	want := i.files()
	i.overwrite(texts{path: templates[path]})
	i.runAgain()
	assert.Equal(t, want, i.files())
}

func TestRealARunningServerKnowsWhatWasTightenedSinceTheCopy(t *testing.T) {
	i, templates := newMember(t)
	i.runAgain()
	i.overwrite(i.files(), "keepalives_idle=10", "sslmode=require")
	want := i.files()
	i.Ctl("start", "-o", "-h ''")
	i.overwrite(templates)
	i.runAgain()
	assert.Equal(t, want, i.files())
}

func TestRealLinesThatWereMovedOutOfTheBlocksAreNotOverridden(t *testing.T) {
	i, _ := newMember(t)
	i.runAgain()
	i.overwrite(i.files(), "# BEGIN", "#", "# END", "#", "'*'", "'n1'", "keepalives_idle=10", "sslmode=require",
		"samenet ", "10.0.0.0/28", "10.1.0.0/16", "10.1.0.0/20")
	i.runAgain()
	assert.Empty(t, i.Steps)
}

func TestRealTheConninfoFromBeforeTheClusterReplacesNoBlock(t *testing.T) {
	i, templates := newMember(t)
	i.runAgain()
	i.overwrite(templates)
	i.append(texts{local.ConfigName: conftext.Setting{Name: ConninfoSetting,
		Value: "host=old user=repmgr application_name=n1"}.Line()})
	i.runAgain()
	own, err := i.DB.ConfiguredConninfo(t.Context())
	require.NoError(t, err)
	assert.Equal(t, query.ReplicationRole, own.Value("user"))
}

func TestRealANewInstanceInPlaceOfTheClustersGetsNoBlock(t *testing.T) {
	i, templates := newMember(t)
	i.overwrite(templates)
	for _, system := range []string{"1", ""} {
		i.record(system)
		i.Checks = nil
		_, err := i.refreshBlocks(t.Context(), nil)
		require.NoError(t, err)
		assert.True(t, i.Refused(), system)
	}
}

func TestRealARestoreAddsOnlyWhatReplicationRequiresToTheCopy(t *testing.T) {
	i, templates := newMember(t)
	path := i.Layout.ConfigFile
	i.overwrite(texts{path: conftext.Without(i.files()[path], "listen_addresses", "wal_keep_size",
		"wal_keep_segments")})
	i.runAgain()
	i.overwrite(texts{path: conftext.Without(templates[path], "wal_keep_size", "wal_keep_segments")})
	i.append(texts{local.ConfigName: "hot_standby = off\ninclude_dir 'conf.d'",
		"conf.d/a.conf": "listen_addresses = 'n1'"})
	i.runAgain()
	have, err := i.currentValues(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "n1", have["listen_addresses"])
	assert.Equal(t, "on", have["hot_standby"])
	assert.Zero(t, have.Number("wal_keep_size")+have.Number("wal_keep_segments"))
}

func TestRealATemplatesRuleForReplicationReplacesNoBlock(t *testing.T) {
	const replication = "host replication all 10.0.0.0/24 md5\n"
	i, _ := newMember(t)
	i.runAgain()
	want := i.LastBlocks().Nodes
	i.overwrite(texts{i.Layout.HBAFile: replication + "host all all 10.0.0.0/24 md5\n"})
	for range 2 {
		i.runAgain()
		assert.NotContains(t, i.hba().Current().Text, query.ReplicationRole, "these rules replace the block")
		assert.Equal(t, want, i.LastBlocks().Nodes)
	}
	i.overwrite(texts{i.Layout.HBAFile: replication})
	i.runAgain()
	assert.Contains(t, i.hba().Current().Text, conftext.Cluster.Text(want))

	require.NoError(t, os.Remove(i.BlockCopyFile().Path))
	i.overwrite(texts{i.Layout.HBAFile: replication})
	for range 2 {
		i.runAgain()
		assert.Contains(t, fmt.Sprint(i.Checks), "to the database postgres")
	}
}
