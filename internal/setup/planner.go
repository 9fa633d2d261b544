package setup

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/setup/hba"
	"pgsqlms/internal/setup/host"
	"pgsqlms/internal/setup/network"
	"pgsqlms/internal/setup/plan"
)

func parametersOf(params map[string]string) parameters.Parameters {
	return parameters.Read(func(name string) string { return params[name] })
}

// The timeouts of init and join.
const (
	planWait    = time.Minute      // for all that a plan looks at
	startWait   = 5 * time.Minute  // for Pacemaker to start the instance, until it is promoted or streams
	stallWait   = time.Hour        // for pg_basebackup to report progress
	connectWait = 10 * time.Second // for a connection and a few queries
)

// planner holds what Init and Join have in common while they make a plan.
type planner struct {
	plan.Builder

	cib      crm.CIB
	state    crm.State
	resource crm.Resource // zero until it is created
	db       *pg.Instance
	data     data
	login    login
	network  network.Addresses
	ssl      string // the instance's value of that setting

	requireTLS     bool
	adopts         bool // the plan is that of adopt
	ignoresFencing bool // the plan lets Pacemaker start nothing
}

// hba returns the editor of pg_hba.conf, with what is known by now.
func (p *planner) hba() hba.Editor {
	return hba.Editor{Builder: &p.Builder, CIB: p.cib, Primitive: p.resource, Others: p.others(), Network: p.network, SSL: p.ssl, RequireTLS: p.requireTLS}
}

// host returns the editor of the operating system, with what is known by now.
func (p *planner) host() host.Editor {
	return host.Editor{Builder: &p.Builder, DB: p.db, Postmaster: p.data.postmaster, HasData: !p.data.isVacant()}
}

// promotionRecord parses the record in the CIB. A missing record is an error, too.
func (p *planner) promotionRecord() (election.Record, error) {
	return election.ParseRecord(p.cib.Record(p.Resource))
}

// markDown makes the steps from this one on part of the downtime.
func (p *planner) markDown(first int) {
	for n := first; n < len(p.Steps); n++ {
		p.Steps[n].Down = true
	}
}

// withConn connects to the local instance, and calls use.
func (p *planner) withConn(ctx context.Context, use func(*query.Conn) error) error {
	bounded, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.db.Connect(bounded)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}
