// Package metadata is the one source of what the agent says about itself: its parameters with their defaults,
// its actions with their suggested timeouts, and the meaning of its exit codes.
//
// The meta-data XML that Pacemaker, pcs and crmsh read, the defaults that the agent applies and the reference page
// in docs/ are all made from the tables in this package, so none of them can drift from the others. The package
// imports nothing of the agent and calls no tool: Pacemaker asks for meta-data on nodes where nothing else is
// installed, and before any configuration exists.
package metadata

import (
	"strings"
	"time"
)

// Name is the name of the resource type, as in ocf:heartbeat:pgsqlms.
const Name = "pgsqlms"

// BugReport tells an installed user where a bug in the program is reported, and with what. The project has no address
// of its own: a package comes from a repository, or names its maintainer.
const BugReport = "Report a bug in pgsqlms as an issue of the repository that your package or source is from, or to " +
	"the maintainer that `dpkg -s pgsqlms` or `rpm -qi pgsqlms` names. Run `pgsqlms report --at TIME` on each node, " +
	"read the archives, and attach them."

// ocfVersion is the version of the OCF resource agent API that the meta-data declares.
//
// It stays at 1.0 on purpose. From 1.1 on, Pacemaker ignores the `reload` action when a parameter changes, and
// restarts the resource instead: correcting a typing error in maxlag would restart PostgreSQL on every node at once.
// The action reload-agent and the attribute reloadable would prevent that, but the validators of resource-agents do not
// accept them.
const ocfVersion = "1.0"

// Type is the content type of a parameter. Only the three that every validator knows exist here.
type Type string

// The content types of parameters.
const (
	TypeString  Type = "string"
	TypeInteger Type = "integer"
	TypeBoolean Type = "boolean"
)

// Parameter describes one instance parameter, which reaches the agent as OCF_RESKEY_<Name>.
type Parameter struct {
	Name string
	Type Type

	// Default is the value that holds when the parameter is not set. Where the default follows another parameter,
	// Default is empty and DefaultFrom says in words what it follows.
	Default     string
	DefaultFrom string

	// Unique parameters may not have the same value in two resources. Pacemaker restarts the resource when one of
	// them changes, and calls `reload` when one of the others does.
	Unique   bool
	Required bool

	Short string // a few words, for lists

	// These are whole sentences, with names and commands between backquotes. The reference prints Cases and Limits as
	// lists; elsewhere they are paragraphs.
	Long   string   // the meaning, in one paragraph
	Cases  []Case   // the values
	Limits []string // requirements and exceptions

	// Read parses the value into its field. The fields of the earlier rows are set already.
	Read func(v *Values, in Input)
	// IfWrong is nil for a text, which cannot be wrong, and for a path, without which no instance is started.
	IfWrong *IfWrong
}

// IfWrong has the texts for a value that cannot be used. A start proceeds with such a value, because the exit code for
// a wrong configuration would make Pacemaker stop the instances on all nodes.
type IfWrong struct {
	Expected  string // follows "expected"
	Meanwhile string // what the agent does until the value is corrected
	Advice    string // follows "to do:"
}

// Input is the value of one parameter, or its default. Each parser notes a wrong value, and returns what stands for
// that value. Package parameters implements them.
type Input interface {
	Text() string
	// Path parses an absolute path. fallback stands for a parameter without a value or a default.
	Path(fallback string) string
	// Flag parses a boolean. The default stands for a wrong value.
	Flag() bool
	// Positive parses a number above 0 that fits into the bits. The default stands for a wrong value.
	Positive(bits int) int
	// Size and Rate parse a limit in bytes, and in bytes per second. 0, which is no limit, stands for a wrong value.
	Size() uint64
	Rate() uint64
	// Choice parses one of several words. The first of them stands for a wrong value.
	Choice(of ...string) string
	// Mode is like Choice, but also accepts a boolean: false means off, and true means cautious.
	Mode(off, cautious string, others ...string) string
	// SlotNames and ApplicationNames parse a list, separated by commas or white space. A wrong name is left out.
	SlotNames() []string
	ApplicationNames() []string

	IsSet() bool   // the value is not just the default
	IsWrong() bool // a parser has refused the value
}

// Case is the effect of one value of a parameter.
type Case struct {
	Value  string // empty for a parameter that is not set
	When   string // a phrase that follows the value, if the effect depends on the situation
	Effect string
}

func (c Case) label() string {
	if c.Value == "" {
		return "Not set"
	}
	return strings.TrimSuffix(code(c.Value)+", "+c.When, ", ")
}

// description returns Long, and a paragraph for each case and each limit.
func (p Parameter) description() string {
	paragraphs := []string{p.Long}
	for _, c := range p.Cases {
		paragraphs = append(paragraphs, c.label()+": "+c.Effect)
	}
	return strings.Join(append(paragraphs, p.Limits...), "\n\n")
}

// plain returns a text without its backquotes.
func plain(text string) string { return strings.ReplaceAll(text, "`", "") }

// Role is a role of a promotable clone's instance, as an operation names it.
type Role string

// The roles of operations. RoleAny is an operation that is not bound to a role.
const (
	RoleAny        Role = ""
	RolePromoted   Role = "Promoted"
	RoleUnpromoted Role = "Unpromoted"
)

// Action describes one action and the timing suggested for it. A name may occur more than once: a promotable clone is
// monitored in each of its roles, at intervals that differ.
type Action struct {
	Name     string
	Role     Role
	Timeout  time.Duration
	Interval time.Duration // 0: not a recurring operation
	Short    string        // what it does, for the reference page
}

// ParameterNamed returns the parameter of that name; ok is false when there is none.
func ParameterNamed(name string) (p Parameter, ok bool) {
	for _, p := range parameters {
		if p.Name == name {
			return p, true
		}
	}
	return Parameter{}, false
}

// Default returns the default of the parameter of that name: empty when it has none, follows another parameter, or
// does not exist.
func Default(name string) string {
	p, _ := ParameterNamed(name)
	return p.Default
}
