package hba

import (
	"cmp"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/query"
)

// hbaCase is a pg_hba.conf before and after a run. A semicolon ends a line, R is the role, and brackets mark the block.
type hbaCase struct {
	before, after string // after is empty if nothing changes
	level         diagnosis.Level
}

func (c hbaCase) play(t *testing.T, p Editor, block string, editFor func(text string) plan.Edit) {
	spell := strings.NewReplacer("[", "# BEGIN "+block+"\n", "]", "# END "+block+"\n", ";", "\n", " R ",
		" "+query.ReplicationRole+" ", "scram", SCRAM).Replace
	plain := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, "\n", " ; ")) }
	e := editFor(spell(c.before))
	level := diagnosis.Level("")
	for _, found := range p.Checks {
		level = found.Level
	}
	require.Equal(t, c.level, level, "%v", p.Checks)
	if p.Refused() {
		return
	}
	after, err := e.Change(spell(c.before))
	require.NoError(t, err)
	assert.Equal(t, strings.Join(plain(spell(cmp.Or(c.after, c.before))), " "), strings.Join(plain(after), " "))
	if c.after == "" {
		assert.Equal(t, spell(c.before), after)
	}
	again, err := editFor(after).Change(after)
	require.NoError(t, err)
	assert.Equal(t, after, again)
}

const warning, refusal = diagnosis.LevelWarning, diagnosis.LevelError

// editorIn returns the editor of n1 at 10.0.0.1/24, with n2 beside it, and n3 at that address.
func editorIn(n3 string) Editor {
	one := func(a string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(a)} }
	return Editor{Builder: &plan.Builder{}, Others: []string{"n2", "n3"}, Network: network.Addresses{
		Own: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}, Of: map[string][]netip.Addr{
			"n1": one("10.0.0.1"), "n2": one("10.0.0.2"), "n3": one(n3),
		},
	}}
}

func playNodes(t *testing.T, n3 string, on Occasion, cases map[string]hbaCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p := editorIn(n3)
			c.play(t, p, "pgsqlms", func(text string) plan.Edit { on.Text = text; return p.AccessEdits(on, nil)[0] })
		})
	}
}

const usualNodes = "[host replication R samehost reject;host replication R samenet scram;host postgres R samenet " +
	"scram;]"

func TestALaterRunKeepsTheRulesForTheNodes(t *testing.T) {
	playNodes(t, "10.0.0.3", Occasion{First: true}, map[string]hbaCase{
		"first": {before: "host replication all all md5;", after: usualNodes + "host replication all all md5;"},
	})
	playNodes(t, "10.0.0.3", Occasion{}, map[string]hbaCase{
		"as written": {before: usualNodes},
		"tightened": {
			before: "[# ours;hostnossl all R all reject;hostssl  replication R samenet cert map=nodes;]",
		},
		"narrowed":       {before: "[host replication R 10.0.0.2/32 scram;host replication R n3.example.com scram;]"},
		"a node removed": {before: "[host replication R 10.0.0.2/32 scram;]", level: warning},
		"emptied":        {before: "[]", level: warning},
		"moved out":      {before: "hostssl replication all 10.0.0.0 255.255.255.0 cert;"},
		"included":       {before: "include_dir hba.d;"},
		"overwritten": {before: "host replication all ::1/128 scram;",
			after: usualNodes + "host replication all ::1/128 scram;"},
	})
}

func TestAFurtherNodeGetsTheRulesOfTheOthers(t *testing.T) {
	const strict = "hostssl replication R samenet scram clientcert=verify-full;"
	playNodes(t, "10.9.0.3", Occasion{}, map[string]hbaCase{
		"tightened": {before: "[" + strict + "]",
			after: "[" + strict + "hostssl replication R 10.9.0.3/32 scram clientcert=verify-full;]"},
		"loosened": {before: "[host replication R samenet trust;]",
			after: "[host replication R samenet trust;host replication R 10.9.0.3/32 scram;]"},
		"rejected":  {before: "[" + strict + "]host replication all 10.9.0.0/16 reject;", level: warning},
		"differing": {before: "[" + strict + "hostssl replication R 10.5.0.1/32 cert;]", level: refusal},
	})
	playNodes(t, "10.0.0.3", Occasion{Primary: "n3",
		Primarys: "# BEGIN pgsqlms\nhostssl replication all n2 cert\n# END pgsqlms\n"}, map[string]hbaCase{
		"a standby with its own file": {before: "local all all peer;",
			after: "[hostssl replication all n2 cert;hostssl replication all 10.0.0.3/32 cert;]local all all peer;"},
	})
}

func TestALaterRunKeepsTheRulesForTheClients(t *testing.T) {
	const a, b = "host all all 10.1.0.0/16 scram;", "host all all 10.2.0.0/16 scram;"
	const strictA, strictB = "hostssl app all 10.1.0.0/16 cert;", "hostssl app all 10.2.0.0/16 cert;"
	for name, c := range map[string]hbaCase{
		"none yet": {before: "host all all ::1/128 md5;host all me 10.1.0.0/16 trust;",
			after: "host all all ::1/128 md5;host all me 10.1.0.0/16 trust;[" + a + b + "]"},
		"none, and TLS": {before: "hostssl replication R samenet scram;",
			after: "hostssl replication R samenet scram;[" + strings.ReplaceAll(a+b, "host", "hostssl") + "]"},
		"one more": {before: "[" + a + "]", after: "[" + a + b + "]"},
		"one less": {before: "[" + a + "host all all 10.3.0.0/16 scram;" + b + "]", after: "[" + a + b + "]"},
		"a smaller one": {before: "[hostssl all all 10.0.0.0/8 cert;]",
			after: "[hostssl all all 10.1.0.0/16 cert;hostssl all all 10.2.0.0/16 cert;]"},
		"tightened": {before: "[" + strictA + "]", after: "[" + strictA + strictB + "]"},
		"one tightened": {before: "[host all all 10.3.0.0/16 scram;" + strictA + "]",
			after: "[" + strictA + strictB + "]"},
		"loosened": {before: "[hostnossl all all 10.1.0.0/16 trust;]",
			after: "[hostnossl all all 10.1.0.0/16 trust;" + b + "]"},
		"a role rejected": {before: "[host all postgres 10.1.0.0/16 reject;" + a + "]",
			after: "[host all postgres 10.1.0.0/16 reject;" + a + "host all postgres 10.2.0.0/16 reject;" + b + "]"},
		"a host rejected": {before: "[host all all 10.2.0.9/32 reject;" + a + "]",
			after: "[host all all 10.2.0.9/32 reject;" + a + b + "]"},
		"a wider demand":     {before: "[hostssl all admin 10.0.0.0/8 cert;" + a + b + "]"},
		"narrowed":           {before: "[" + a + "host all all 10.2.3.0/24 scram;]", level: warning},
		"narrowed to a name": {before: "[" + a + "host all all app.example.com scram;]", level: warning},
		"commented out":      {before: "[" + a + "#" + b + "]", level: warning},
		"rejected":           {before: "[" + a + "host all all 10.2.0.0/16 reject;]", level: warning},
		"rejected below":     {before: "[" + a + "]host all all 10.2.0.9/32 reject;", level: warning},
		"moved out":          {before: strictA + "hostssl all all 10.2.0.0/15 cert;", level: warning},
		"differing":          {before: "[" + strictA + "hostssl all all 10.3.0.0/16 scram;]", level: refusal},
	} {
		t.Run(name, func(t *testing.T) {
			p, networks := editorIn("10.0.0.3"), []netip.Prefix{
				netip.MustParsePrefix("10.1.0.0/16"), netip.MustParsePrefix("10.2.0.0/16"),
			}
			c.play(t, p, "pgsqlms clients", func(text string) plan.Edit {
				return p.ClientEdits(Occasion{Text: text}, networks)[0]
			})
		})
	}
}

func TestThePlanNamesTheNetworksWhoseRulesGo(t *testing.T) {
	const stays = "host all all 10.1.0.0/16 md5\nhost all all 10.4.0.0/16 reject\n"
	for rules, want := range map[string]string{
		stays: "let clients log in",
		stays +
			"host a all 10.2.0.0/16 md5\nhost b all 10.2.0.0/16 md5\nhost all all fd00::/64 md5\n": "let clients log in, and remove the rules for 10.2.0.0/16, fd00::/64",
	} {
		on := Occasion{Text: "# BEGIN pgsqlms clients\n" + rules + "# END pgsqlms clients\n"}
		assert.Equal(t, want,
			editorIn("10.0.0.3").ClientEdits(on, []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")})[0].Text)
	}
}

func TestRulesThatHaveLeftTheBlockOfTheClients(t *testing.T) {
	const first, second = "hostssl all all 192.0.2.0/24 scram;", "hostssl all all 198.51.100.0/24 scram;"
	const own = "host all bob all reject;"
	last := blocks.RulesCopy{Clients: strings.Split(strings.ReplaceAll(first+second, "scram", SCRAM), ";")[:2]}
	for name, c := range map[string]struct {
		hbaCase
		last    blocks.RulesCopy
		clients string
	}{
		"kept":    {hbaCase{before: "[]" + first + own}, last, "192.0.2.0/24"},
		"removed": {hbaCase{before: "[]" + first + second + own, after: first + own + "[]"}, last, "192.0.2.0/24"},
		"replaced": {hbaCase{before: "[]" + first + own, after: own + "[hostssl all all 203.0.113.0/24 scram;]"}, last,
			"203.0.113.0/24"},
		"no copy": {hbaCase{"[]" + first, first + "[hostssl all all 203.0.113.0/24 scram;]", warning}, blocks.RulesCopy{},
			"203.0.113.0/24"},
		"a twin": {hbaCase{second + "[" + first + second + "]", second + "[" + first + "]", warning}, last,
			"192.0.2.0/24"},
	} {
		t.Run(name, func(t *testing.T) {
			p := editorIn("10.0.0.3")
			c.play(t, p, "pgsqlms clients", func(text string) plan.Edit {
				return p.ClientEdits(Occasion{Text: text, Last: c.last},
					[]netip.Prefix{netip.MustParsePrefix(c.clients)})[0]
			})
		})
	}
	next := last.After(conftext.Clients.Text(nil) + last.Clients[0])
	assert.Equal(t, blocks.RulesCopy{Clients: last.Clients[:1], Strays: last.Clients[:1]}, next)
	assert.Len(t, next.After(last.Clients[0]+"\n"+conftext.Clients.Text(last.Clients[1:])).Clients, 2)
	assert.Equal(t, conftext.Cluster.Text(nil),
		blocks.RulesCopy{Nodes: last.Clients}.WithoutStrays(conftext.Cluster.Text(nil)+last.Clients[0], "all"))
}
