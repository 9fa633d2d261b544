package conftext

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func find(t require.TestingT, b Block, text string) Found {
	found, err := b.Find(text)
	require.NoError(t, err)
	return found
}

func TestABlockStaysOrMoves(t *testing.T) {
	const text = "a\n# BEGIN pgsqlms\nold\n# END pgsqlms\nb"
	found := find(t, Cluster, text)
	assert.Equal(t, []string{"old"}, found.Lines)
	assert.Equal(t, "a\n# BEGIN pgsqlms\nnew\n# END pgsqlms\nb", found.Replace([]string{"new"}, Bottom))
	assert.Equal(t, "a\nb\n# BEGIN pgsqlms\nnew\n# END pgsqlms\n", found.Move([]string{"new"}, Bottom))
	assert.Equal(t, "# BEGIN pgsqlms\nnew\n# END pgsqlms\na\nb", found.Move([]string{"new"}, Top))
	assert.False(t, find(t, Clients, text).Exists)
}

func TestBrokenMarksAreRefused(t *testing.T) {
	for _, text := range []string{
		"# BEGIN pgsqlms\nmine\n", "# END pgsqlms\n", "# END pgsqlms\n# BEGIN pgsqlms\n",
		Cluster.Text(nil) + Cluster.Text(nil),
	} {
		_, err := Cluster.Find(text)
		assert.ErrorContains(t, err, "expected one of each", text)
	}
}

func TestASecondEditChangesNothingAndNoLineIsLost(t *testing.T) {
	line := rapid.SampledFrom([]string{"", "# BEGIN other", "port = 5432\r", "  # note", "include_dir 'conf.d'"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOf(line).Draw(t, "lines"), "\n")
		place := rapid.SampledFrom([]Place{Top, Bottom}).Draw(t, "place")
		ours := []string{"a = 'b'"}
		once := find(t, Cluster, text).Replace(ours, place)
		require.Equal(t, once, find(t, Cluster, once).Replace(ours, place))
		require.Equal(t, once, find(t, Cluster, once).Move(ours, place))
		require.Contains(t, []string{text, text + "\n"}, strings.Replace(once, Cluster.Text(ours), "", 1))
	})
}

func TestMergeKeepsOtherSettings(t *testing.T) {
	lines := Merge([]string{"a = 1", "# b = 0", "B=2", "c = 3", "b 4"}, []Setting{
		{Name: "b", Value: `it's \`, Why: "why"}, {Name: "d", Value: "5"},
	})
	assert.Equal(t, []string{"a = 1", "# b = 0", `b = 'it''s \\'  # why`, "c = 3", "d = '5'"}, lines)
	_, value := Split(lines[2])
	assert.Equal(t, `it's \`, value)
}

func TestSplitReadsAsPostgreSQL(t *testing.T) {
	for line, want := range map[string][2]string{
		"  # a = 1":                {"", ""},
		"Work_Mem 1MB # why\r\n":   {"work_mem", "1MB"},
		`a'b # c' # 'd'`:           {"a", "b # c"},
		`a = 'it''s \'b\' \\n \q'`: {"a", `it's 'b' \n q`},
		`a = '\b\f\n\r\t'`:         {"a", "\b\f\n\r\t"},
		`a = '\1011 \11 \18 \8'`:   {"a", "A1 \t \x018 8"},
	} {
		name, value := Split(line)
		assert.Equal(t, want, [2]string{name, value}, line)
	}
}

func TestAnyValueSurvivesItsLine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.StringMatching(`[n1 '\\#=\n\t]{0,8}`).Draw(t, "value")
		line := Setting{Name: "a", Value: want, Why: "it's needed"}.Line()
		require.NotContains(t, line, "\n")
		_, value := Split(line)
		require.Equal(t, want, value)
	})
}

func TestWithoutRemovesOnlyThoseNames(t *testing.T) {
	assert.Equal(t, "# wal_level\nwal_level_x = 1\n",
		Without("# wal_level\nwal_level = 'minimal'\nwal_level_x = 1\n", "wal_level"))
}

func TestRejectInsteadChangesOnlyRejections(t *testing.T) {
	const others = "host replication all n1 trust\nhost replication all n10 reject\n"
	assert.Equal(t, "host  replication  all  n3  reject\n"+others,
		RejectInstead("host replication all n1 reject\n"+others, []string{"n1"}, "n3"))
}

func TestMovingASettingLeavesTheOthersOverridden(t *testing.T) {
	settings := []Setting{{Name: "b", Value: "new"}}
	block := Cluster.Text([]string{"a = '*'", "b = 'old'"})
	assert.Equal(t, "# note\n"+Cluster.Text([]string{"a = '*'", "b = 'new'"}),
		find(t, Cluster, block+"# note\n").MoveOnly(settings))
	assert.Equal(t, "a = '*'\ninclude 'own.conf'\n"+Cluster.Text([]string{"b = 'new'"}),
		find(t, Cluster, block+"include 'own.conf'\n").MoveOnly(settings))
}

func TestAValueStaysOneLineOfItsSetting(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.StringOf(rapid.SampledFrom([]rune("an1'\"\\#= \t\r\nä"))).Draw(t, "value")
		line := Setting{Name: "a", Value: value}.Line()
		require.NotContains(t, line, "\n")
		_, read := Split(line)
		require.Equal(t, value, read)
	})
}

func TestRulesAreReadAsPostgreSQLDoes(t *testing.T) {
	for text, want := range map[string]string{
		"hostssl a, b \"x #y\",z 10.0.0.0 255.255.0.0 cert map=m # note\n": `hostssl a,b "x #y",z 10.0.0.0/16 cert ` +
			`map=m`,
		"host all all \\\n  ::1/128 reject\r\n": "host all all ::1/128 reject",
	} {
		rules := Rules(text)
		require.Len(t, rules, 1)
		assert.Equal(t, text, rules[0].Line()+"\n")
		assert.Equal(t, want, strings.Join(strings.Fields(rules[0].At(rules[0].Address).Line()), " "))
	}
	for _, r := range Rules(
		"\n# host all all all md5\nlocal all all peer\ninclude a\nhost all all all reject\nhost all\n") {
		assert.False(t, r.Allows(), r.Text)
	}
}
