package poolpause

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pgbouncer"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// Choice says which pools a command pauses: those that pgsqlms config pool has stored, unless a flag says otherwise.
type Choice struct {
	conninfos []string // of --pool
	none      bool
	given     []*pgbouncer.Pool
	environ   []string
}

// Flags declares the flags. The values of --pool are left to Read, because package flag would quote a wrong one,
// password included.
func (c *Choice) Flags(f *pflag.FlagSet, when string) {
	f.Func("pool", "pause the PgBouncer at this `conninfo` during "+when+"; may be repeated", func(s string) error {
		c.conninfos = append(c.conninfos, s)
		return nil
	})
	f.BoolVar(&c.none, "no-pool", false, "do not pause the pools of pgsqlms config pool")
}

// Read parses the flags' values, and returns a usage error for those that cannot work.
func (c *Choice) Read(environ []string) (err error) {
	if c.none && len(c.conninfos) > 0 {
		return cli.Usagef("found --pool and --no-pool, expected one of them")
	}
	c.environ = environ
	if c.given, err = Parse(c.conninfos, environ); err != nil {
		return cli.Usagef("--pool: %w", err)
	}
	return nil
}

// Parse parses the connection strings of pools.
func Parse(conninfos, environ []string) (pools []*pgbouncer.Pool, err error) {
	for _, one := range conninfos {
		p, err := pgbouncer.New(one, environ)
		if err != nil {
			return nil, err
		}
		pools = append(pools, p)
	}
	return pools, nil
}

// withoutPools is the way past a stored pool that cannot be paused.
const withoutPools = "; or add --no-pool, and let the pools' clients see errors"

// check returns the chosen pools, and adds a finding for each. moving are the addresses that move with the primary.
func (c Choice) check(
	ctx context.Context, checks *diagnosis.Findings, found survey.Survey, moving []string,
) []*pgbouncer.Pool {
	if c.none || len(c.given) > 0 {
		CheckPools(ctx, checks, c.given, moving, "")
		return c.given
	}
	pools := Stored(checks, found, c.environ, withoutPools)
	CheckPools(ctx, checks, pools, moving, withoutPools)
	return pools
}

// CheckForPlan returns the chosen pools, and adds their findings. An error refuses the plan, which then has no steps.
func (c Choice) CheckForPlan(
	ctx context.Context, checks *diagnosis.Findings, steps *[]string, found survey.Survey, followers []string,
) (_ []*pgbouncer.Pool, refused bool) {
	pools := c.check(ctx, checks, found, found.CIB.Addresses(followers))
	if checks.HasError() {
		*steps = []string{}
	}
	return pools, checks.HasError()
}

// Stored returns the pools of pgsqlms config pool, and adds a finding for each that this node cannot parse. otherwise
// is added to its advice.
func Stored(
	checks *diagnosis.Findings, found survey.Survey, environ []string, otherwise string,
) (pools []*pgbouncer.Pool) {
	conninfos, err := found.CIB.Pools(found.Resource.Name)
	if err != nil {
		checks.Fail("pool", "", err.Error(), "what pgsqlms config pool set writes",
			shell.Line("crm_attribute", "--delete", "--name", crm.PoolsProperty(found.Resource.Name))+otherwise)
	}
	for _, one := range conninfos {
		p, err := pgbouncer.New(one, environ)
		if err != nil {
			checks.Fail("pool", "", "a stored pool: "+console.FirstLine(err), "one that this node can reach",
				"give this node the files that the pool's connection string names"+otherwise)
			continue
		}
		pools = append(pools, p)
	}
	return pools
}

// CheckPools adds a finding for each pool. It refuses a pool at an address that moves with the primary: RESUME would
// reach another PgBouncer, and this one would stay paused until somebody notices.
func CheckPools(
	ctx context.Context, checks *diagnosis.Findings, pools []*pgbouncer.Pool, moving []string, otherwise string,
) {
	troubles := withEach(pools, func(p *pgbouncer.Pool) error {
		if p.IsAt(ctx, moving) {
			return errMoves
		}
		return p.Check(ctx)
	})
	for n, one := range pools {
		if troubles[n] == nil {
			checks.Pass("pool", "", one.String()+" answers")
			continue
		}
		found, expected, todo := poolTrouble(one, troubles[n])
		checks.Fail("pool", "", found, expected, todo+otherwise)
	}
	if len(pools) == 1 && troubles[0] == nil && pools[0].SharesPort() {
		checks.Warn("pool", "",
			pools[0].String()+" has so_reuseport on, and the clients of other processes at its port do not wait",
			"all processes", eachSocket)
	}
}

var errMoves = errors.New("its address moves with the primary")

// Names names the pools for a plan.
func Names(pools []*pgbouncer.Pool) string {
	var names []string
	for _, one := range pools {
		names = append(names, one.String())
	}
	return strings.Join(names, ", ")
}
