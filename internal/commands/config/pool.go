package config

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

func poolCommand() cli.Command {
	const set = "pgsqlms config pool set 'host=pool1 user=admin' 'host=pool2 user=admin'\n"
	const effect = "Only the CIB changes. The password belongs into root's ~/.pgpass, on every node."
	return cli.Command{
		Name:    "pool",
		Purpose: "name the PgBouncers that switchover, restart and drill pause",
		Example: set,
		Nested: []cli.Command{{
			Name:    "show",
			Purpose: "show the pools, and whether this node can pause them",
			Example: "pgsqlms config pool show\n",
			Setup:   func(*pflag.FlagSet) cli.Action { return showPools },
		}, {
			Name:    "set",
			Purpose: "name the pools, in place of any earlier ones",
			Effect:  effect,
			Args:    " CONNINFO...",
			Example: set,
			Setup:   poolSetup(true),
		}, {
			Name:    "unset",
			Purpose: "pause no pool any more",
			Effect:  "Only the CIB changes.",
			Example: "pgsqlms config pool unset\n",
			Setup:   poolSetup(false),
		}},
	}
}

// poolsView is the result of `pgsqlms config pool show`, and its JSON.
type poolsView struct {
	Taken    time.Time `json:"time"`
	Resource string    `json:"resource"`
	poolList
}

// poolList is the pools, as they are or are to be.
type poolList struct {
	Pools  []string           `json:"pools"`  // their connection strings
	Checks diagnosis.Findings `json:"checks"` // whether this node can pause them
}

func newPoolList(conninfos []string) poolList {
	v := poolList{Pools: []string{}, Checks: diagnosis.Findings{}}
	for _, one := range conninfos {
		v.Pools = append(v.Pools, secret.Hide(one))
	}
	return v
}

func (v *poolList) check(ctx context.Context, found survey.Survey, pools []*pgbouncer.Pool) {
	poolpause.CheckPools(ctx, &v.Checks, pools, found.VirtualIPs(), "")
}

func (v *poolList) list() string {
	if len(v.Pools) == 0 {
		return "switchover, restart and drill pause no pool\n"
	}
	return "switchover, restart and drill pause these pools:\n" + cli.Indent(strings.Join(v.Pools, "\n")+"\n", "  ")
}

func showPools(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	return show(ctx, c, func(found survey.Survey) (diagnosis.Findings, error) {
		conninfos, _ := found.CIB.Pools(found.Resource.Name) // a finding has the error
		v := poolsView{Taken: found.Taken, Resource: found.Resource.Name, poolList: newPoolList(conninfos)}
		v.check(ctx, found, poolpause.Stored(&v.Checks, found, c.Environ, ""))
		return v.Checks, c.Print(v, func(s console.Style) string {
			var b strings.Builder
			b.WriteString(v.list())
			cli.WriteFindings(s, &b, v.Checks)
			return b.String()
		})
	})
}

// poolChange is the result of `pgsqlms config pool set` and `unset`, and its JSON.
type poolChange struct {
	// outcome: `done`, `nothing`, `dry run`, `refused`, `declined`, `failed`
	procedure.Summary

	poolList
}

func (v *poolChange) Findings() diagnosis.Findings { return v.Checks }

func (v *poolChange) PlanText(s console.Style) string {
	var b strings.Builder
	cli.WritePlanHead(s, &b, v.Resource, "change of the pools", v.Checks)
	if !v.Checks.HasError() {
		b.WriteString("\nafterwards, " + v.list())
	}
	return b.String()
}

func (v *poolChange) EndText(s console.Style) string {
	e := s.Ending()
	switch {
	case procedure.WriteNothingDone(e, v.Outcome, v.Reason, v.Checks):
	case v.Outcome == procedure.OutcomeNothing:
		e.Line("nothing to change")
	case v.Reason != "":
		e.Line("%s", v.Reason)
	case len(v.Pools) == 0:
		e.Line("switchover, restart and drill now pause no pool")
	default:
		e.Line("switchover, restart and drill now pause %s", console.Plural(len(v.Pools), "pool"))
		e.ToDo("on each other node, check the login with pgsqlms config pool show")
	}
	return e.String()
}

// poolSetter is the procedure of set and unset.
type poolSetter struct {
	procedure.Runner
	s     survey.Surveyor
	pools []*pgbouncer.Pool // of the operands
	v     poolChange
}

func poolSetup(sets bool) func(*pflag.FlagSet) cli.Action {
	return func(f *pflag.FlagSet) cli.Action {
		var consent procedure.Consent
		consent.Flags(f, "check, say what would be done, and do nothing")
		return func(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
			if sets && len(c.Operands) == 0 {
				return cli.ExitUsage, cli.Usagef("found no pool, expected one or more connection strings")
			}
			pools, err := poolpause.Parse(c.Operands, c.Environ)
			if err = cmp.Or(err, mayStore(ctx, pools)); err != nil {
				return cli.ExitUsage, cli.Usagef("%w%s", err, quotesAdvice(c.Operands))
			}
			if err := consent.Validate(c); err != nil {
				return cli.ExitUsage, err
			}
			return procedure.Run(ctx, c, consent, &poolSetter{
				Runner: procedure.NewRunner(c), s: survey.NewSurveyor(c.Environ, c.Resource), pools: pools,
				v: poolChange{DryRun: consent.DryRun},
			})
		}
	}
}

// quotesAdvice is for operands that may be the words of one connection string, which the shell has split.
func quotesAdvice(operands []string) string {
	if len(operands) < 2 || strings.Contains(strings.Join(operands, ""), " ") {
		return ""
	}
	return "; write each pool in quotes, as in 'host=pool1 port=6432 user=admin'"
}

// mayStore refuses what would not name each pool once, on every node alike.
func mayStore(ctx context.Context, pools []*pgbouncer.Pool) error {
	for n, p := range pools {
		if p.IsLocal(ctx) {
			return fmt.Errorf("found %s, which is another one on each node, expected a host that all nodes reach", p)
		}
		if slices.ContainsFunc(pools[:n], func(other *pgbouncer.Pool) bool { return other.String() == p.String() }) {
			return fmt.Errorf("found %s twice, expected once", p)
		}
	}
	return nil
}

func (p *poolSetter) Plan(ctx context.Context) (procedure.Outcome, error) {
	found, err := p.s.Look(ctx, p.Call.Now())
	if err := procedure.SurveyError(ctx, err); err != nil {
		return procedure.Proceed, err
	}
	p.v.Taken, p.v.Resource, p.v.poolList = found.Taken, found.Resource.Name, newPoolList(p.Call.Operands)
	if before, err := found.CIB.Pools(found.Resource.Name); err == nil && slices.Equal(before, p.Call.Operands) {
		return procedure.OutcomeNothing, nil
	}
	if p.v.check(ctx, found, p.pools); p.v.Checks.HasError() {
		return procedure.OutcomeRefused, nil
	}
	return procedure.Proceed, nil
}

func (p *poolSetter) View() procedure.View { return &p.v }

// Agree needs no second plan: the pools replace whatever is stored by then.
func (p *poolSetter) Agree() procedure.Difference { return nil }

func (p *poolSetter) Execute(ctx context.Context) (cli.ExitCode, error) {
	return p.Perform(ctx, &p.v, p.store)
}

func (p *poolSetter) store(ctx context.Context) procedure.Outcome {
	set := func(ctx context.Context) error { return p.s.Cluster.SetPools(ctx, p.v.Resource, p.Call.Operands) }
	if err := procedure.Change(ctx, set); err != nil {
		p.v.Reason = fmt.Sprintf("the pools may not be stored: %s", console.FirstLine(err))
		return procedure.OutcomeFailed
	}
	return procedure.OutcomeDone
}
