package metadata

import (
	"fmt"
	"strconv"
	"strings"
)

// Command is one of the words that a person gives to pgsqlms. The rows come from the package that carries them out;
// this one only prints them.
type Command struct {
	Name    string
	Args    string // what may follow the flags, as " [NODE]"
	Purpose string // one line
	Effect  string // whole sentences; may be empty
	Flags   []Flag
	Example string // lines of a shell
}

// Flag is an option of a command.
type Flag struct {
	Name  string // without the two hyphens
	Value string // the name of its value; empty when it has none
	Text  string
}

// CommandExit is an exit code of the commands.
type CommandExit struct {
	Code    int
	Meaning string // without a full stop
}

// NagiosExits is the exception to the commands' exit codes.
const NagiosExits = "`status --output nagios` has Nagios' exit codes instead: 0 OK, 1 warning, 2 critical, 3 unknown."

// The sections of the manual that the pages are in: programs of administrators, and conventions, where resource-agents
// keeps the pages of its agents.
const (
	commandSection = "8"
	agentSection   = "7"
)

// AgentManual renders the page ocf_heartbeat_pgsqlms(7), the name resource-agents gives to the pages of its agents.
func AgentManual() string {
	p := newPage("ocf_heartbeat_"+Name, agentSection, shortDescription)
	p.section("SYNOPSIS")
	p.line("`" + Name + "` [" + strings.Join(MethodNames(), " | ") + "]")
	p.section("DESCRIPTION")
	p.text(longDescription)
	writeParameterItems(p)
	writeActionItems(p)
	writeOperationsExample(p)
	p.section("EXIT STATUS")
	p.text("The exit codes are OCF's. Every failed action has a reason that ends with what to do: `crm_mon` shows " +
		"its beginning, the log all of it. Codes, reasons and warnings are listed in " +
		"/usr/share/doc/pgsqlms/docs/reference-messages.md.")
	writeFiles(p)
	writeBugReport(p)
	p.section("SEE ALSO")
	p.line("`pgsqlms`(8), `pacemaker`(7), `crm_mon`(8), `crm_resource`(8), `pcs`(8), `crm`(8)")
	return p.String()
}

func writeParameterItems(p *page) {
	p.section("PARAMETERS")
	p.text(parametersHead)
	for _, param := range parameters {
		p.item(fmt.Sprintf("`%s` (%s; default: %s)", param.Name, param.kind(), plain(shownDefault(param))),
			param.Short+".\n\n"+param.description())
	}
}

func writeActionItems(p *page) {
	p.section("ACTIONS")
	p.text(actionsHead)
	for _, a := range actions {
		p.item(a.label(), a.Short)
	}
}

func writeOperationsExample(p *page) {
	p.section("EXAMPLE")
	p.text("The resource with pcs, for PostgreSQL 15 of Debian. The operations can be given to crmsh in the same form.")
	lines := "pcs cluster cib pg.xml\n" +
		"pcs -f pg.xml resource create pgsqld ocf:heartbeat:pgsqlms \\\n" +
		"    bindir=/usr/lib/postgresql/15/bin pgdata=/var/lib/postgresql/15/main \\\n" +
		"    pghost=/var/run/postgresql \\\n" +
		"    start_opts=\"-c config_file=/etc/postgresql/15/main/postgresql.conf\" \\\n"
	for _, a := range actions {
		if op := a.Operation(); op != "" {
			lines += "    " + op + " \\\n"
		}
	}
	p.example(lines + "    promotable\n" +
		"pcs -f pg.xml resource meta pgsqld-clone notify=true resource-stickiness=2000\n" +
		"pcs cluster cib-push pg.xml\n")
}

func writeBugReport(p *page) {
	p.section("REPORTING BUGS")
	p.text(BugReport)
}

func writeFiles(p *page) {
	p.section("FILES")
	p.item("/usr/lib/ocf/resource.d/heartbeat/pgsqlms", "The agent. /usr/sbin/pgsqlms leads to it.")
	p.item("/run/resource-agents/pgsqlms-RESOURCE.json",
		"What one action leaves for the next. It may be lost at any time.")
	p.item("/var/log/pgsqlms/RESOURCE.log",
		"What PostgreSQL says before its own log is open; with logging_collector off, all of it.")
	p.item("/etc/logrotate.d/pgsqlms", "Rotates that log.")
	p.item("/etc/needrestart/conf.d/10-pgsqlms.conf", "Keeps needrestart from restarting the cluster.")
	p.item("/var/lib/pgsqlms/RESOURCE.record",
		"The newest promotion record that this node has seen, and the votes that it has given.")
	p.item("/var/lib/pgsqlms/ADDRESS.clients", "The last connections to a virtual IP, to reset them after a boot.")
	p.item("/var/lib/pgsqlms/RESOURCE.addresses", "The last known addresses of the nodes, for a time without DNS.")
	p.item("/var/log/pacemaker/pacemaker.log", "Pacemaker's log, which has the agent's messages.")
}

// CommandManual renders the page pgsqlms(8).
func CommandManual(commands []Command, exits []CommandExit) string {
	p := newPage(Name, commandSection, "commands for PostgreSQL streaming replication under Pacemaker")
	p.section("SYNOPSIS")
	for n, c := range commands {
		if n > 0 {
			p.WriteString(".br\n")
		}
		p.line("`pgsqlms " + c.Name + "` [flags]" + c.Args)
	}
	if len(commands) > 0 {
		p.WriteString(".br\n")
	}
	p.line("`pgsqlms` meta-data | methods")
	p.section("DESCRIPTION")
	p.text("The commands of this page are for administrators. Run them as root, on a node of the cluster.\n\n" +
		"Pacemaker runs the same binary as the resource agent `ocf:heartbeat:pgsqlms`. Its parameters and actions " +
		"are in `ocf_heartbeat_pgsqlms`(7). To run an action such as `start` by hand, use `crm_resource " +
		"--force-start`, which sets the environment that the agent needs.")
	writeCommandItems(p, commands)
	p.section("OTHER ARGUMENTS")
	p.item("`help`, `--help`",
		"Prints the commands. `pgsqlms COMMAND --help` prints those of one, with its flags and an example.")
	p.item("`meta-data`", "Prints the meta-data: version, parameters and actions. Needs no cluster.")
	p.item("`methods`", "Prints the names of the actions.")
	p.item("`alert`", "Only Pacemaker calls this, for alerts: see hooks.md in /usr/share/doc/pgsqlms/docs.")
	if len(exits) > 0 {
		p.section("EXIT STATUS")
		for _, e := range exits {
			p.item(strconv.Itoa(e.Code), sentence(e.Meaning))
		}
		p.WriteString(".PP\n")
		p.text(NagiosExits)
	}
	p.section("FILES")
	p.item("/var/log/pgsqlms/RESOURCE.journal", "The agent's journal, which `history` and `explain` read.")
	p.item("/var/lib/pacemaker/pgsqlms", "Which hook was run for which promotion, if pgsqlms is an alert agent.")
	p.item("DATADIR.pgsqlms-rejoin",
		"The work directory of a `rejoin`. While it is there, the agent does not start PostgreSQL.")
	p.item("DATADIR.before-rejoin-TIME",
		"The old data that a `rejoin` has kept; after one in place, only the diverged WAL.")
	p.item("/usr/share/doc/pgsqlms", "The manual: quick start, operations, recovery, troubleshooting, commands.")
	writeBugReport(p)
	p.section("SEE ALSO")
	p.line("`ocf_heartbeat_pgsqlms`(7), `crm_mon`(8), `crm_resource`(8)")
	return p.String()
}

func writeCommandItems(p *page, commands []Command) {
	if len(commands) == 0 {
		return
	}
	p.section("COMMANDS")
	flags := flagsOf(commands)
	for _, c := range commands {
		fmt.Fprintf(p, ".SS \"%s\"\n", roff(c.Name))
		p.text(sentence(c.Purpose) + "\n\n" + c.Effect)
		for _, f := range flags {
			if len(f.of) == 1 && f.of[0] == c.Name {
				writeFlagItem(p, f.Flag, "")
			}
		}
		if c.Example != "" {
			p.example(c.Example)
		}
	}
	p.section("FLAGS OF SEVERAL COMMANDS")
	for _, f := range flags {
		switch {
		case len(f.of) == len(commands):
			writeFlagItem(p, f.Flag, "")
		case len(f.of) > 1:
			writeFlagItem(p, f.Flag, " Of "+strings.Join(f.of, ", ")+".")
		}
	}
}

func writeFlagItem(p *page, f Flag, more string) {
	label := "`--" + f.Name + "`"
	if f.Value != "" {
		label += " " + strings.ToUpper(f.Value)
	}
	p.item(label, sentence(f.Text)+more)
}

// sentence gives a phrase of a list its capital and its full stop.
func sentence(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:] + "."
}
