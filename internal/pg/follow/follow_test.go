package follow

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/wal"
)

// disk has a node's files by their names below /etc.
type disk map[string]string

const (
	conf, auto, hba, ident = "postgresql.conf", "auto.conf", "pg_hba.conf", "pg_ident.conf"
)

func (d disk) Read(path string) (string, error) {
	name := strings.TrimPrefix(path, "/etc/")
	text, exists := d[name]
	if !exists && name != conf && name != hba {
		return "", fs.ErrNotExist
	}
	return text, nil
}

func (d disk) List(dir string) (names []string, _ error) {
	for name := range d {
		if filepath.Dir("/etc/"+name) == dir {
			names = append(names, filepath.Base(name))
		}
	}
	return names, nil
}

func (d disk) read(t testing.TB) *files {
	t.Helper()
	f, err := readFiles(d, conftext.Roots{
		Config: "/etc/" + conf, AutoConfig: "/etc/" + auto, HBA: "/etc/" + hba, Ident: "/etc/" + ident,
	}, "n2")
	require.NoError(t, err)
	return f
}

// record adds the changes between two states of a primary's files to a log.
func record(t testing.TB, log *Log, author string, timeline wal.Timeline, before, after disk) {
	t.Helper()
	for _, of := range []part{settingsPart, accessPart} {
		f := after.read(t)
		log.add(f.changesSince(before.read(t).items(of), f.items(of)), author, timeline, nil)
	}
}

// follow returns a node's files after all changes of the log but the closed ones, and its conflicts.
func (d disk) follow(t testing.TB, log Log, closed ...ID) (after disk, conflicts []string) {
	t.Helper()
	open := map[ID]bool{}
	for _, c := range log.Changes {
		open[c.ID] = !slices.Contains(closed, c.ID)
	}
	after = maps.Clone(d)
	for _, of := range []part{settingsPart, accessPart} {
		p := pass{files: after.read(t)}
		require.NoError(t, p.walk(log, open, of, nil))
		for _, path := range p.edited() {
			after[strings.TrimPrefix(path, "/etc/")] = joinLines(p.lines[path])
		}
		for _, problem := range p.problems {
			conflicts = append(conflicts, problem.What)
		}
	}
	return after, conflicts
}

func rules(users ...string) (text string) {
	for _, user := range users {
		if strings.ContainsAny(user, " #") {
			text += user + "\n"
		} else {
			text += "host all " + user + " all md5\n"
		}
	}
	return text
}

func TestAStandbyFollowsChangesAndKeepsWhatIsItsOwn(t *testing.T) {
	const (
		begin, end = "# BEGIN pgsqlms clients", "# END pgsqlms clients"
		trusted    = "host all a all trust"
	)
	for name, c := range map[string]struct {
		before, after disk // of the primary
		own, want     disk // of the standby; nil for the primary's
		conflict      string
	}{
		"a value":      {before: disk{conf: "a = 1 # why\nb = 2\n"}, after: disk{conf: "a = 3 # now\nb = 2\n"}},
		"ALTER SYSTEM": {before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 1\n", auto: "a = '2'\n"}},
		"a removal":    {before: disk{conf: "a = 1\nb = 2\n"}, after: disk{conf: "b = 2\n"}},
		"a reset uncovers an edit": {
			before: disk{conf: "a = 1\n", auto: "a = 2\n"}, after: disk{conf: "a = 3\n", auto: ""},
		},
		"a reset uncovers an edit of both": {
			before: disk{conf: "a = 1\n", auto: "a = 2\n"}, after: disk{conf: "a = 3\n", auto: ""},
			own: disk{conf: "a = 0\n", auto: "a = 2\n"}, want: disk{conf: "a = 0\n", auto: "a = 2\n"},
			conflict: "the setting a",
		},
		"a replication client is rejected": {
			before: disk{hba: "host replication barman 192.0.2.99/32 md5\n"},
			after:  disk{hba: "host replication barman 192.0.2.99/32 reject\n"},
		},
		"a node rejects itself": {
			before: disk{hba: rules("a")},
			after:  disk{hba: rules("host replication all n2 reject", "host replication all 127.0.0.1/32 reject", "a")},
			own:    disk{hba: rules("a")}, want: disk{hba: rules("a")},
		},
		"a reset uncovers the node's own value": {
			before: disk{conf: "a = 1\n", auto: "a = 2\n"}, after: disk{conf: "a = 1\n", auto: ""},
			own: disk{conf: "a = 0\n", auto: "a = 2\n"}, want: disk{conf: "a = 0\n", auto: ""},
		},
		"the old value in another file": {
			before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 2\n"},
			own: disk{conf: "", auto: "a = 1\n"}, want: disk{conf: "a = 2\n", auto: ""},
		},
		"a difference": {
			before: disk{conf: "a = 1\nb = 8\n"}, after: disk{conf: "a = 2\nb = 8\n"},
			own: disk{conf: "a = 1\nb = 4\n"}, want: disk{conf: "a = 2\nb = 4\n"},
		},
		"both have changed it": {
			before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 2\n"},
			own: disk{conf: "a = 3\n"}, want: disk{conf: "a = 3\n"}, conflict: "the setting a",
		},
		"a playbook was there first": {
			before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 2\n"},
			own: disk{conf: "a='2'\n"}, want: disk{conf: "a='2'\n"},
		},
		"the node's mark": {
			before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 1\n", auto: "a = 2\n"},
			own: disk{conf: "a = 1 " + OwnMark + "\n"}, want: disk{conf: "a = 1 " + OwnMark + "\n"},
		},
		"the primary's mark": {
			before: disk{conf: "a = 1\n"}, after: disk{conf: "a = 2 " + OwnMark + "\n"}, want: disk{conf: "a = 1\n"},
		},
		"the node's name": {
			before: disk{conf: "a = '/old/n1'\n"}, after: disk{conf: "a = '/new/n1'\n"},
			own: disk{conf: "a = '/old/n2'\n"}, want: disk{conf: "a = '/new/n2'\n"},
		},
		"the agent's and the node's settings": {
			before: disk{}, want: disk{}, after: disk{
				conf: "listen_addresses = 'n1'\nport = 1\n",
				auto: "synchronous_standby_names = 'n2'\nwal_keep_size = '9MB'\npgsqlms.wal_keep_size = '|9MB|'\n" +
					"work_mem = '8MB'\npgsqlms.settings = 'work_mem=8MB'\n",
			},
		},
		"a new file in a directory": {
			before: disk{conf: "include_dir 'd'\n"}, after: disk{conf: "include_dir 'd'\n", "d/x.conf": "a = 1\n"},
		},
		"new includes": {
			before: disk{conf: "a = 1\n"},
			after:  disk{conf: "a = 1\ninclude 'x'\n", "x": "include 'sub/y'\n", "sub/y": "a = 2\n"},
		},
		"rules come and go":   {before: disk{hba: rules("a", "b", "c")}, after: disk{hba: rules("x", "a", "y", "z", "c", "w")}},
		"a rule moves":        {before: disk{hba: rules("a", "b", "c")}, after: disk{hba: rules("c", "a", "b")}},
		"a method":            {before: disk{hba: rules("a", "b")}, after: disk{hba: rules(trusted, "b")}},
		"around a block":      {before: disk{hba: rules(begin, "a", end)}, after: disk{hba: rules("x", begin, "a", "y", end, "z")}},
		"a continued rule":    {before: disk{hba: rules("a")}, after: disk{hba: rules("host all x \\\n all md5", "a")}},
		"a line of the ident": {before: disk{ident: "m a b\n"}, after: disk{ident: "m c d\n"}},
		"a new @file":         {before: disk{hba: rules("a")}, after: disk{hba: rules("@users", "a"), "users": "bob\n"}},
		"a name in an @file": {
			before: disk{hba: rules("@users"), "users": "bob\neve\n"}, after: disk{hba: rules("@users"), "users": "bob\n"},
		},
		"included rules": {
			before: disk{hba: rules("a", "b")}, after: disk{hba: rules("a", "include more", "b"), "more": rules("x", "y")},
		},
		"the node's own rule stays above": {
			before: disk{hba: rules("a", "b")}, after: disk{hba: rules("a", "x", "b", "y")},
			own: disk{hba: rules("a", "mine", "b", "last")}, want: disk{hba: rules("a", "mine", "x", "b", "last", "y")},
		},
		"a removed rule that the node has changed": {
			before: disk{hba: rules("a", "b")}, after: disk{hba: rules("b")},
			own: disk{hba: rules(trusted, "b")}, want: disk{hba: rules(trusted, "b")}, conflict: `the rule "host all a all md5"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.own == nil {
				c.own = c.before
			}
			if c.want == nil {
				c.want = c.after
			}
			var log Log
			record(t, &log, "n1", 2, c.before, c.after)
			after, conflicts := c.own.follow(t, log)
			assert.Equal(t, c.want, after)
			assert.Equal(t, c.conflict, strings.Join(conflicts, ", "))
			again, _ := after.follow(t, log)
			assert.Equal(t, after, again, "after a crash, the changes are made again")
		})
	}
}

// n1 has set a to 2 just before its loss. n3 has not known that, and has set it to 3.
func TestAFormerPrimaryBringsNoOldValueBack(t *testing.T) {
	value := func(a int) disk { return disk{conf: fmt.Sprintf("a = %d\n", a)} }
	var former, present Log
	record(t, &former, "n1", 2, value(1), value(2))
	record(t, &present, "n3", 3, value(1), value(3))
	own, later := former.Changes[0].ID, present.Changes[0].ID
	assert.Equal(t, []ID{later}, former.merge(present))
	assert.Equal(t, []ID{own}, present.merge(former))

	for closed, has := range map[ID]disk{own: value(2), later: value(3), {}: value(1)} {
		after, conflicts := has.follow(t, present, closed)
		assert.Equal(t, value(3), after)
		assert.Empty(t, conflicts)
	}
	after, _ := value(1).follow(t, present, later)
	assert.Equal(t, value(1), after, "a value that the node has set since stays")
}

func TestAnAbsentNodeGetsTheRulesInThePrimarysOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func() disk {
		var users []string
		for _, n := range random.Perm(8)[:1+random.IntN(8)] {
			users = append(users, fmt.Sprint("u", n))
		}
		return disk{hba: rules(users...)}
	}
	for range 200 {
		var log Log
		first := draw()
		last := first
		for range 3 {
			next := draw()
			record(t, &log, "n1", 2, last, next)
			last = next
		}
		after, conflicts := first.follow(t, log)
		require.Equal(t, last, after)
		require.Empty(t, conflicts)
	}
}

func TestACloneMakesOnlyTheChangesAfterItsCopy(t *testing.T) {
	var log Log
	record(t, &log, "n1", 1, disk{}, disk{conf: "a = 1\nb = 2\n"})
	var s stored
	require.NoError(t, json.Unmarshal([]byte(OfClone("1:1")), &s))
	s.take(log)
	assert.Equal(t, []ID{{1, 2}}, s.Open)
	assert.Equal(t, log, s.Log)
}

func TestAnEditThatAlterSystemHidesIsAChangeAfterTheReset(t *testing.T) {
	items := disk{conf: "a = 1\n", auto: "a = 2\n"}.read(t).items(settingsPart)
	items = disk{conf: "a = 3\n", auto: "a = 2\n"}.read(t).itemsAfter(items, settingsPart)
	f := disk{conf: "a = 3\n"}.read(t)
	var log Log
	log.add(f.changesSince(items, f.itemsAfter(items, settingsPart)), "n1", 1, nil)
	after, _ := disk{conf: "a = 1\n", auto: "a = 2\n"}.follow(t, log)
	assert.Equal(t, disk{conf: "a = 3\n", auto: ""}, after)
}

func TestAMistypedRuleIsNamedWithoutItsSecret(t *testing.T) {
	for _, text := range []string{"radiussecrets=hunter2", "hunter2", "host all all ldap ldapbindpasswd=hunter2"} {
		var log Log
		record(t, &log, "n1", 1, disk{}, disk{hba: text + "\n"})
		require.Len(t, log.Changes, 1)
		assert.NotContains(t, log.Changes[0].describe(), "hunter2")
	}
}

// TestAStoredFileOpensWhole has the format that the first release with this file has written.
func TestAStoredFileOpensWhole(t *testing.T) {
	const text = `{"heads":{"2":2},"changes":[{"id":{"timeline":2,"serial":2},"after":{"timeline":2,"serial":1},
		"author":"n1","kind":"rule","key":"k","from":{"kind":"rule","key":"k","value":"md5","line":"l"},
		"to":{"kind":"rule","key":"k","value":"peer","line":"m","file":"f","block":"pgsqlms clients"},
		"placed":true,"below":"b","above":"a"}],"open":[{"timeline":2,"serial":2}],"copied":{"2":1},
		"items":{"settings":[{"kind":"setting","key":"a","value":"1","line":"a = 1","own":true,"beneath":"b"}]},
		"as_primary":true}`
	var s stored
	require.NoError(t, json.Unmarshal([]byte(text), &s))
	assert.JSONEq(t, text, s.encode())
}

func TestTheLogKeepsTheLastChangeOfEachItem(t *testing.T) {
	var log Log
	log.add([]Change{{Key: "once"}}, "n1", 5, nil)
	for range recentChanges + 10 {
		log.add([]Change{{Key: "often"}}, "n2", 3, ParseHeads("5:7 nonsense"))
	}
	assert.Len(t, log.Changes, recentChanges+1)
	assert.Equal(t, "once", log.Changes[0].Key)
	assert.Equal(t, "5:1017", log.Heads.String(), "a restore has taken the timeline back")
}

func BenchmarkReversedRules(b *testing.B) {
	for _, count := range []int{100, 1000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			var users []string
			for n := range count {
				users = append(users, fmt.Sprint("u", n))
			}
			before := disk{hba: rules(users...)}
			slices.Reverse(users)
			var log Log
			record(b, &log, "n1", 2, before, disk{hba: rules(users...)})
			for b.Loop() {
				before.follow(b, log)
			}
		})
	}
}
