package config

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
)

func hbaCommand() cli.Command {
	const add = "pgsqlms config hba add 'host shop shop 198.51.100.0/24 scram-sha-256'\n"
	return cli.Command{
		Name:    "hba",
		Purpose: "show, add and remove rules of pg_hba.conf on all nodes",
		Example: add,
		Nested: []cli.Command{{
			Name:    "show",
			Purpose: "show the rules of pg_hba.conf that are set for all nodes",
			Example: "pgsqlms config hba show\n",
			Setup:   func(*pflag.FlagSet) cli.Action { return showRules },
		}, {
			Name:    "add",
			Purpose: "add rules to pg_hba.conf on all nodes, including those that are down",
			Effect:  rulesEffect,
			Args:    " RULE...",
			Example: add + "pgsqlms config hba add --before 1 'host all all 198.51.100.7/32 reject'\n",
			Setup: func(f *pflag.FlagSet) cli.Action {
				before := f.Int("before", 0,
					"insert before the rule with this `number` in config hba show, instead of at the end")
				return configSetup("rule", func(o *configOptions, args []string) (err error) {
					if o.before = *before; f.Changed("before") && o.before < 1 {
						return fmt.Errorf("found --before %d, expected a rule's number, from 1", o.before)
					}
					if o.add, err = settings.ParseRules(args); err == nil &&
						slices.ContainsFunc(o.add, conftext.HasInnerQuote) {
						return errors.New(`found a double quote inside a name, expected quotes only around a whole ` +
							`name: PostgreSQL reads al"l" as the keyword all`)
					}
					return err
				})(f)
			},
		}, {
			Name:    "remove",
			Purpose: "remove rules that config hba add has added",
			Effect:  rulesEffect,
			Args:    " RULE|NUMBER...",
			Example: strings.Replace(add, "add", "remove", 1) +
				"pgsqlms config hba remove 2   # by its number in config hba show\n",
			Setup: func(f *pflag.FlagSet) cli.Action {
				ifExists := f.Bool("if-exists", false,
					"do not refuse a rule that no node has, so that a script can repeat the command")
				return configSetup("rule", func(o *configOptions, args []string) error {
					o.ifExists = *ifExists
					return readRemovals(o, args)
				})(f)
			},
		}},
	}
}

func (o configOptions) editsRules() bool { return len(o.add)+len(o.remove)+len(o.removeAt) > 0 }

// planRules works out the new rules. A rule that is there already keeps its place, so a repeated command changes
// nothing.
func (p *configPlanner) planRules() {
	rules, err := p.before.AccessRules()
	if err != nil {
		p.Checks.Fail("rule", "", "in the CIB, "+err.Error(), "what pgsqlms config hba add writes",
			"pgsqlms config unset "+settings.Access+", which removes all rules")
		return
	}
	at := len(rules)
	if p.o.before > len(rules)+1 {
		p.Checks.Fail("rule", "", fmt.Sprintf("there is no rule %d", p.o.before), "the number of a rule",
			"pgsqlms config hba show")
	} else if p.o.before > 0 {
		at = p.o.before - 1
	}
	for _, rule := range p.o.add {
		p.warnOfMethod(conftext.Rules(rule)[0])
		if n := slices.IndexFunc(rules, sameAs(rule)); n < 0 {
			rules, at = slices.Insert(rules, at, rule), at+1
		} else if p.o.before > 0 {
			p.Checks.Warn("rule", "", fmt.Sprintf("%q is rule %d already, and stays there", rule, n+1), "",
				"to move it, remove it first")
		}
	}
	var removed []string
	for _, number := range p.o.removeAt {
		if number < 1 || number > len(rules) {
			p.Checks.Fail("rule", "", fmt.Sprintf("there is no rule %d", number), "the number of a rule",
				"pgsqlms config hba show")
			continue
		}
		removed = append(removed, rules[number-1])
	}
	removed = append(removed, p.o.remove...)
	p.Rules = slices.DeleteFunc(rules, func(rule string) bool {
		goes := slices.ContainsFunc(removed, sameAs(rule))
		if goes {
			p.removed = append(p.removed, rule)
		}
		return goes
	})
	p.wanted = p.before.WithAccessRules(p.Rules)
}

// sameAs returns the test for a rule that means the same to PostgreSQL.
func sameAs(rule string) func(string) bool {
	meaning := conftext.MeaningOf(rule)
	return func(other string) bool { return conftext.MeaningOf(other) == meaning }
}

// readRemovals takes the rules to remove from the arguments, each of which is a rule or its number.
func readRemovals(o *configOptions, args []string) (err error) {
	var texts []string
	for _, arg := range args {
		if number, err := strconv.Atoi(strings.TrimSpace(arg)); err == nil {
			o.removeAt = append(o.removeAt, number)
		} else {
			texts = append(texts, arg)
		}
	}
	o.remove, err = settings.ParseRules(texts)
	return err
}

// warnOfMethod warns of a rule that locks clients out, or admits other machines without authentication.
func (p *configPlanner) warnOfMethod(r conftext.Rule) {
	network, _ := netip.ParsePrefix(r.Address) // invalid for a name
	isLocal := r.Type == "local" || r.Address == "localhost" || r.Address == "samehost" ||
		network.Masked().Addr().IsLoopback()
	switch {
	case r.Method == "reject":
		p.Checks.Warn("rule", "",
			fmt.Sprintf(
				"%q overrides the rules below it, including init's rule for clients, and can lock out applications",
				r.Text), "",
			"if it matches your applications, first admit them with pgsqlms config hba add")
	case r.Method == "trust" && !isLocal:
		p.Checks.Warn("rule", "", fmt.Sprintf("%q admits other machines without a password", r.Text), "",
			"use scram-sha-256 instead of trust")
	}
}

// checkAccess tries the new rules with this node's pg_hba.conf.
func (p *configPlanner) checkAccess() {
	if err := p.validateAccess(p.wanted); err != nil {
		p.Checks.Fail("rule", p.Node, console.FirstLine(err),
			"a valid pg_hba.conf that admits the agent and the other nodes as before",
			"correct that; if a rule covers too much, name its databases, roles or addresses")
		return
	}
	p.Checks.Pass("rule", p.Node, "PostgreSQL accepts the rules, and they lock out neither the agent nor replication")
}

// checkTLS warns of turning TLS off, or leaving it to each node, while a rule demands it. It refuses ssl=off beside
// such a rule for all nodes, as it refuses that rule beside ssl=off, and beside one that replication depends on.
func (p *configPlanner) checkTLS() {
	managed, _ := p.before.AccessRules() // no node applies unreadable rules
	demanded := slices.ContainsFunc(managed, func(rule string) bool { return strings.HasPrefix(rule, "hostssl ") })
	for _, node := range p.NodeNames() {
		snapshot := p.Snapshots(node)[node]
		value, set := p.o.set["ssl"]
		unset := p.before["ssl"] != "" && slices.Contains(p.o.unset, "ssl")
		if ssl := snapshot.Settings["ssl"]; !set && !unset || !ssl.Is("on") || ssl.Is(value) {
			continue
		}
		if rules, err := snapshot.Rules.Get(); err != nil {
			p.Checks.Warn("setting", node, "pg_hba.conf cannot be read: "+console.FirstLine(err),
				"no hostssl rule", "make sure that it has none: without ssl, such a rule admits nobody")
		} else if slices.ContainsFunc(rules, func(r settings.Rule) bool { return r.Type == "hostssl" }) {
			report := p.Checks.Warn
			if set && (demanded || replicatesOnlyWithTLS(rules)) {
				report = p.Checks.Fail
			}
			report("setting", node, "without ssl, the hostssl rules in pg_hba.conf would admit nobody",
				"ssl=on for all nodes",
				"first change those rules, and sslmode in primary_conninfo")
		}
	}
}

// replicatesOnlyWithTLS reports whether a hostssl rule admits replication that no other rule admits without TLS.
func replicatesOnlyWithTLS(rules []settings.Rule) bool {
	return slices.ContainsFunc(rules, func(r settings.Rule) bool {
		plain := r.Listed()
		plain.Type, plain.Databases = "hostnossl", conftext.Replication
		return r.Type == "hostssl" && r.Method != "reject" && conftext.Rule{Databases: r.Databases}.ForReplication() &&
			!slices.ContainsFunc(rules, func(other settings.Rule) bool {
				return other.Method != "reject" && other.Listed().Covers(plain)
			})
	})
}

// rulesView is the result of `pgsqlms config hba show`, and its JSON.
type rulesView struct {
	Taken    time.Time          `json:"time"`
	Resource string             `json:"resource"`
	Rules    []string           `json:"rules"` // for all nodes, in their order
	Nodes    []configProgress   `json:"nodes"`
	Findings diagnosis.Findings `json:"findings"` // what a node has not applied, and what could not be read
}

func showRules(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	return show(ctx, c, func(f survey.Survey) (diagnosis.Findings, error) {
		wanted, _ := f.Wanted() // a finding has the error
		rules, err := wanted.AccessRules()
		if err != nil {
			return nil, fmt.Errorf("in the CIB, %w", err)
		}
		v := rulesView{
			Taken: f.Taken, Resource: f.Resource.Name, Rules: rules,
			Findings: append(diagnosis.Findings{}, diagnosis.Of(f).OfSettings()...),
			Nodes:    configProgressOf(&f, procedure.RunningNodes(&f), wanted, []string{settings.Access}),
		}
		return v.Findings, c.Print(v, v.text)
	})
}

func (v rulesView) text(s console.Style) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %s\n\n", s.Paint(console.Clean(v.Resource), console.Bold), console.Time(v.Taken))
	writeRules(&b, "rules for all nodes", v.Rules)
	if len(v.Rules) > 0 {
		b.WriteString("\n")
		for _, n := range v.Nodes {
			fmt.Fprintf(&b, "%s: %s\n", console.Clean(n.Node), n.State)
		}
	}
	if len(v.Findings) > 0 {
		b.WriteString("\n")
		cli.WriteFindings(s, &b, v.Findings)
	}
	return b.String()
}

// writeRules writes the rules with their numbers. No line is wrapped, so that a rule can be copied.
func writeRules(b *strings.Builder, heading string, rules []string) {
	b.WriteString(heading + ":\n")
	if len(rules) == 0 {
		b.WriteString("  none\n")
	}
	for n, rule := range rules {
		fmt.Fprintf(b, "%3d  %s\n", n+1, rule)
	}
}

// rulesEffect is the Effect of hba add and hba remove.
const rulesEffect = "Each node reloads, without downtime. The rules apply to new connections. Ctrl-C does not undo a " +
	"change that is already stored."
