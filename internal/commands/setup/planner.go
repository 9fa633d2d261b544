package setup

import (
	"context"
	"net/netip"
	"time"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/commands/setup/host"
	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/parameters"
)

func ParametersOf(params map[string]string) parameters.Parameters {
	return parameters.Read(func(name string) string { return params[name] })
}

// The timeouts of init and join.
const (
	PlanWait    = time.Minute      // for all that a plan looks at
	StartWait   = 5 * time.Minute  // for Pacemaker to start the instance, until it is promoted or streams
	stallWait   = time.Hour        // for pg_basebackup to report progress
	connectWait = 10 * time.Second // for a connection and a few queries
)

// Planner holds what init, join, adopt and leave have in common while they make a plan.
type Planner struct {
	plan.Builder

	CIB       crm.CIB
	State     crm.State
	Primitive crm.Resource // zero until it is created
	DB        *pg.Instance
	Data      Data
	login     login
	network   network.Addresses
	newIP     netip.Addr // the virtual IP that init creates
	ssl       string     // the instance's value of that setting
	sbd       crm.SBD    // zero if the cluster has none

	requireTLS     bool
	hasUsersList   bool // init has found a synchronous_standby_names of the user's
	Adopts         bool // the plan is that of adopt
	IgnoresFencing bool // the plan lets Pacemaker start nothing
}

// hba returns the editor of pg_hba.conf, with what is known by now.
func (p *Planner) hba() hba.Editor {
	return hba.Editor{Builder: &p.Builder, CIB: p.CIB, Primitive: p.Primitive, Others: p.others(), Network: p.network,
		SSL: p.ssl, RequireTLS: p.requireTLS}
}

// Host returns the editor of the operating system, with what is known by now.
func (p *Planner) Host() host.Editor {
	return host.Editor{Builder: &p.Builder, DB: p.DB, Postmaster: p.Data.postmaster, HasData: !p.Data.IsVacant(),
		SBD: p.sbd}
}

// PromotionRecord parses the record in the CIB. A missing record is an error, too.
func (p *Planner) PromotionRecord() (election.Record, error) {
	return election.ParseRecord(p.CIB.Record(p.Resource))
}

// MarkDown makes the steps from this one on part of the downtime.
func (p *Planner) MarkDown(first int) {
	for n := first; n < len(p.Steps); n++ {
		p.Steps[n].Down = true
	}
}

// WithConn connects to the local instance, and calls use.
func (p *Planner) WithConn(ctx context.Context, use func(*query.Conn) error) error {
	bounded, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.DB.Connect(bounded)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}
