package faults

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// What an administrator changes in the primary's configuration, and what the nodes owe of it. editor.go has the course.

const (
	// followTime is how soon the manual promises a change to be on each running standby.
	followTime = 15 * time.Second
	// followBound allows for a busy machine.
	followBound = 2 * followTime
)

// The files that are changed. All but autoConf are in the directory of the configuration.
const (
	autoConf  = "postgresql.auto.conf"
	mainConf  = "postgresql.conf"
	addedConf = "conf.d/dba.conf"
	hbaConf   = "pg_hba.conf"
	identConf = "pg_ident.conf"
)

// item is a setting, a rule or a line of a map. Its line is the prefix and a value.
type item struct{ file, prefix string }

func settingIn(file, name string) item { return item{file, name + " ="} }

func ruleFor(role string) item { return item{hbaConf, "host all " + role + " 192.0.2.0/24"} }

// setting returns the name, if the item is one.
func (i item) setting() (name string, ok bool) { return strings.CutSuffix(i.prefix, " =") }

func (i item) String() string { return i.file + ": " + i.prefix }

// valueIn returns the values of all of the item's lines in a file's text.
func (i item) valueIn(text string) string {
	var found []string
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(strings.Join(strings.Fields(line), " "), i.prefix+" "); ok {
			found = append(found, strings.Trim(value, "'"))
		}
	}
	return strings.Join(found, ", ")
}

// items are those of each round. None of them has an effect on the clients.
var items = []item{
	settingIn(autoConf, "geqo_generations"), settingIn(autoConf, "geqo_pool_size"),
	settingIn(mainConf, "geqo_threshold"),
	settingIn(addedConf, "from_collapse_limit"), settingIn(addedConf, "gin_fuzzy_search_limit"),
	ruleFor("dba_1"), ruleFor("dba_2"),
	{identConf, "dba_1 someone"}, {identConf, "dba_2 someone"},
}

// The rounds of changes.
const (
	beforeTroubles = iota
	amidTroubles
	afterFaults
)

// values has the empty string for an item that is not there.
type values map[item]string

// edit gives an item a value, or removes it.
type edit struct {
	item
	value string
}

// isTemplated reports whether a playbook would undo an edit of the file, on any node.
func (p Plan) isTemplated(file string) bool {
	return file == mainConf && p.has(confTemplate) || file == hbaConf && p.has(hbaTemplate)
}

// drawEdits adds each item that is not there, and changes or removes the others. No value comes twice, so that an older
// one is seen. It has random numbers of its own, and so changes the steps of no seed.
func (p Plan) drawEdits(round int, now values) (edits []edit) {
	r := rand.New(rand.NewPCG(p.Seed, 0x65646974+uint64(round)))
	for _, i := range items {
		e, removes := edit{i, fmt.Sprint(100*(round+1) + r.IntN(100))}, r.IntN(2) == 0
		switch {
		case round != beforeTroubles && p.isTemplated(i.file): // the templates have the first round
			continue
		case removes && now[i] != "":
			e.value = ""
		case i.file == hbaConf:
			e.value = [...]string{"password", "md5", "scram-sha-256"}[round]
		}
		edits = append(edits, e)
	}
	return edits
}

// lateEdit is made on a new primary amid the faults. Its item is a fresh one, since a lost primary may keep it as its
// own.
type lateEdit struct {
	edit
	author string
	// certain says that the command has succeeded, and that no primary has opened since.
	certain bool
}

// isOwed reports whether all nodes must have the edit in the end: it is certain, or some node has followed it.
func (l lateEdit) isOwed(found map[string]values) bool {
	for node, has := range found {
		if node != l.author && has[l.item] != "" {
			return true
		}
	}
	return l.certain
}

// Edits is the evidence of I14.
type Edits struct {
	Expected     bool // the run has troubles
	Made         int
	NewPrimaries int // how often another node has opened as the primary
	Checked      int // those of them that were read while they were the primary
	Ended        bool
	Slowest      time.Duration // from a round until all nodes had it
	Readings     []Reading
}

// Reading is what a node had at a moment at which it owed the last changes.
type Reading struct {
	Node, When  string
	owed, found values
	err         error
}

// wrong names what is not as it was last made. It is empty if all is.
func (r Reading) wrong() string {
	if r.err != nil {
		return "its configuration could not be read: " + r.err.Error()
	}
	var all []string
	for i := range maps.Keys(r.owed) {
		if r.found[i] != r.owed[i] {
			all = append(all, fmt.Sprintf("%s is %q, expected %q", i, r.found[i], r.owed[i]))
		}
	}
	slices.Sort(all)
	return strings.Join(all, "; ")
}

// editsFollowed is I14.
func editsFollowed(e Evidence, _ Allowance, f *Finding) {
	d := e.Edits
	f.Figure = fmt.Sprintf("%d changes", d.Made)
	if !d.Expected {
		return
	}
	f.Figure += fmt.Sprintf(", %d checks after %d changes of primary, slowest %.1f of %.0f s", d.Checked,
		d.NewPrimaries, d.Slowest.Seconds(), followTime.Seconds())
	for _, r := range d.Readings {
		if wrong := r.wrong(); wrong != "" {
			f.breach("%s, %s: %s", r.Node, r.When, wrong)
		}
	}
	if d.Slowest > followTime {
		f.remark("over budget: a change took %.1f s to reach all nodes", d.Slowest.Seconds())
	}
	if f.Untested = len(f.Breaches) == 0 && (d.Made == 0 || d.Checked == 0 || !d.Ended); f.Untested {
		f.Figure = "NOT TESTED: " + f.Figure
	}
}
