package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/text/console"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "check",
		Purpose: "find mistakes in the configuration of Pacemaker, PostgreSQL and this node",
		Example: "pgsqlms check                      # on each node: some things only the node itself can tell\n" +
			"pgsqlms check --verbose            # also what is as expected\n" +
			"pgsqlms check --strict --all       # what pgsqlms-check.timer runs every day\n" +
			"pgsqlms check --output json | jq '.findings[] | select(.level != \"ok\")'\n",
		Setup: func(f *pflag.FlagSet) cli.Action {
			var o flags
			f.BoolVar(&o.verbose, "verbose", false,
				"also list what is as expected, and what only another node can check")
			f.BoolVar(&o.strict, "strict", false, "exit with 1 also after a warning")
			all := f.Bool("all", false,
				"check each of the cluster's resources in turn; JSON has a document for each")
			return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
				if *all {
					return checkAll(ctx, c, o)
				}
				return check(ctx, c, c.Resource, o)
			}
		},
	}
}

// View is the result of `pgsqlms check`, and its JSON.
type View struct {
	Taken    time.Time          `json:"time"`
	AskedOn  string             `json:"asked_on"`
	Resource string             `json:"resource"`
	Errors   int                `json:"errors"`
	Warnings int                `json:"warnings"`
	Unknown  int                `json:"unknown"`
	Findings diagnosis.Findings `json:"findings"`
	// seconds until Corosync notices a lost node, according to its settings; 0 if not known
	Noticed float64 `json:"lost_node_noticed_after"`

	unanswered diagnosis.Findings // the unknown findings whose probe has failed
	lease      string             // whether a failover would wait for the watchdog, unless that is a warning
	verbose    bool
	noInstance bool // this node has no PostgreSQL
}

type flags struct{ verbose, strict bool }

// checkAll checks every resource, also after one that cannot be checked. A mistake outweighs what is unknown.
func checkAll(ctx context.Context, c *cli.Call, o flags) (cli.ExitCode, error) {
	if c.Resource != "" {
		return cli.ExitUsage, cli.Usagef("found --all and --resource, expected one of them")
	}
	found, _ := survey.NewSurveyor(c.Environ, "").Begin(ctx, c.Now()) // it fails for several, and has their names
	if len(found.CIB.Resources) < 2 {
		return check(ctx, c, "", o)
	}
	worst := cli.ExitWell
	for n, r := range found.CIB.Resources {
		if n > 0 {
			c.Say("")
		}
		c.Remedies.Resource, c.Remedies.Needed = r.Name, func() bool { return true }
		code, err := check(ctx, c, r.Name, o)
		if errors.Is(err, cli.ErrInterrupted) {
			return code, err
		}
		if err != nil {
			c.Warn(c.Name, "%s: %v", r.Name, err)
		}
		if code != cli.ExitWell && worst != cli.ExitWrong {
			worst = code
		}
	}
	return worst, nil
}

func check(ctx context.Context, c *cli.Call, resource string, o flags) (cli.ExitCode, error) {
	s := survey.NewSurveyor(c.Environ, resource)
	found, err := s.Look(ctx, c.Now())
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	if err != nil {
		return cli.ExitUnknown, err
	}
	found.Waits, found.Configurations = found.AskWaits(ctx), found.AskConfigurations(ctx)
	f := gather(ctx, s.Cluster, found, c.Version, c.Environ)
	if ctx.Err() != nil {
		return cli.ExitUnknown, cli.ErrInterrupted
	}
	v := ViewOf(f)
	v.verbose = o.verbose
	if err := c.Print(v, v.text); err != nil {
		return cli.ExitUnknown, err
	}
	return v.exitCode(o.strict), nil
}

func (v View) exitCode(strict bool) cli.ExitCode {
	switch {
	case v.Errors > 0, strict && v.Warnings > 0:
		return cli.ExitWrong
	case len(v.unanswered) > 0:
		return cli.ExitUnknown
	}
	return cli.ExitWell
}

// checkOrder lists the checks that are shown first; the others follow in the order of the conditions.
var checkOrder = []string{
	"pacemaker", "quorum", "fencing", "fence devices", "maintenance", "status", "promotable", "notify", "promoted-max",
	"promoted-node-max",
	"clone-node-max", "globally-unique", "clone-max", "migration-threshold", "operations", "constraints",
}

// ViewOf makes the view. It does no I/O.
func ViewOf(f Facts) View {
	d := Diagnose(f)
	v := View{
		Taken: f.Taken, AskedOn: f.Node, Resource: f.Resource.Name, Findings: diagnosis.Findings{},
		noInstance: f.NoInstance,
	}
	for _, one := range append(slices.Clone(d.Found), statusInCheck(status.Of(f.Survey))) {
		if one.Shown&diagnosis.InCheck == 0 {
			continue
		}
		v.Findings = append(v.Findings, one.Finding)
		if one.Level == diagnosis.LevelUnknown && !one.NotAsked {
			v.unanswered = append(v.unanswered, one.Finding)
		}
		if one.Code == leaseCode {
			v.lease = one.Found
		}
	}
	v.Findings = v.Findings.InOrder(checkOrder)
	v.Errors, v.Warnings, v.Unknown = v.Findings.Count(diagnosis.LevelError), v.Findings.Count(diagnosis.LevelWarning),
		v.Findings.Count(diagnosis.LevelUnknown)
	if detection, err := f.Detection.Get(); err == nil {
		v.Noticed = detection.Total().Seconds()
	}
	return v
}

// statusInCheck summarizes the result of status as one finding.
func statusInCheck(s status.View) diagnosis.Case {
	f := diagnosis.Finding{Check: "status", Level: diagnosis.LevelOK, Found: s.ProblemsText()}
	switch {
	case len(s.Problems) > 0:
		f.Level, f.Expected, f.ToDo = diagnosis.LevelError, "none", "pgsqlms status"
		f.Found += ", such as: " + s.FirstProblem() // it may be gone when somebody reads the timer's log
	case !s.Well:
		f.Level, f.Found, f.ToDo = diagnosis.LevelUnknown, s.UnknownText(), "pgsqlms status"
	}
	return diagnosis.Case{Finding: f, Shown: diagnosis.InCheck}
}

func (v View) text(s console.Style) string {
	var b strings.Builder
	verdict := s.Paint("no error", console.Green)
	switch {
	case v.Errors > 0:
		verdict = s.Paint(console.Plural(v.Errors, "error"), console.Red)
	case len(v.unanswered) > 0:
		verdict = s.Paint(console.Plural(len(v.unanswered), "check")+" without an answer", console.Yellow)
	}
	fmt.Fprintf(&b, "%s, checked on %s, %s: %s, %s, %d unknown\n\n", s.Paint(console.Clean(v.Resource), console.Bold),
		console.Clean(console.OrUnknown(v.AskedOn, false)),
		console.Time(v.Taken), verdict, console.Plural(v.Warnings, "warning"), v.Unknown-len(v.leftOut()))
	v.list(&b, s)
	return b.String()
}

// leftOut returns the findings that only another node or a person can decide. The text names them in one line, and does
// not count them as unknown. Without PostgreSQL here, they are too much to be left out.
func (v View) leftOut() diagnosis.Findings {
	return slices.DeleteFunc(slices.Clone(v.Findings), func(f diagnosis.Finding) bool {
		return v.verbose || v.noInstance || f.Level != diagnosis.LevelUnknown || slices.Contains(v.unanswered, f)
	})
}

// namesOfChecks returns text such as "order; service on n1, n3".
func namesOfChecks(all diagnosis.Findings) string {
	nodes := map[string][]string{}
	for _, f := range all {
		nodes[f.Check] = append(nodes[f.Check], strings.Fields(f.Node)...)
	}
	names := slices.Sorted(maps.Keys(nodes))
	for n, check := range names {
		if on := slices.Compact(slices.Sorted(slices.Values(nodes[check]))); len(on) > 0 {
			names[n] += " on " + strings.Join(on, ", ")
		}
	}
	return strings.Join(names, "; ")
}

// list writes what needs attention, and counts the rest; with --verbose it writes everything.
func (v View) list(b *strings.Builder, s console.Style) {
	if v.verbose {
		cli.WriteFindings(s, b, v.Findings)
		return
	}
	leftOut := v.leftOut()
	attention := slices.DeleteFunc(slices.Clone(v.Findings), func(f diagnosis.Finding) bool {
		return f.Level == diagnosis.LevelOK || slices.Contains(leftOut, f)
	})
	cli.WriteFindings(s, b, attention)
	if len(attention) > 0 {
		b.WriteString("\n")
	}
	if len(leftOut) > 0 {
		fmt.Fprintf(b, "Not checked from here: %s.\n", console.Clean(namesOfChecks(leftOut)))
	}
	if v.Noticed > 0 {
		fmt.Fprintf(b, "A lost node is noticed after %.1f s (Corosync's token and consensus), and then fenced.\n",
			v.Noticed)
	}
	if v.lease != "" {
		fmt.Fprintf(b, "The lease: %s.\n", console.Clean(v.lease))
	}
	fmt.Fprintf(b, "%s found what was expected. All of them: pgsqlms check --verbose\n",
		console.Plural(v.Findings.Count(diagnosis.LevelOK), "check"))
}
