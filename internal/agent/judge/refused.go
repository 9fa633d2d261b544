package judge

import (
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/shell"
)

// AddressAdvice returns the commands that set pghost and pgport to where PostgreSQL listens.
func (dc *Decider) AddressAdvice(d query.ActualAddress) string {
	set := func(name string, value any) string {
		return fmt.Sprintf("crm_resource -r %s -p %s -v %v",
			shell.Word(dc.Req.Instance), shell.Word(name), shell.Word(fmt.Sprint(value)))
	}
	switch {
	case d.Port == dc.Conf.Port:
		return set("pghost", d.Host)
	case d.Host == dc.Conf.Host:
		return set("pgport", d.Port)
	}
	return set("pghost", d.Host) + "; " + set("pgport", d.Port)
}

// IsPersistentlyRefused reports whether PostgreSQL keeps refusing the agent. A transient reason, such as too many
// connections, counts only once it has lasted for timing.Settled. Timeouts and a server that is starting up are left to
// Decide.
func (dc *Decider) IsPersistentlyRefused(o Observation) bool {
	return o.recurring && o.HasPostmaster() && dc.refusalPersists(o.queryErr)
}

func (dc *Decider) refusalPersists(queryErr error) bool {
	switch {
	case query.IsTimeout(queryErr), query.IsStartingUp(queryErr):
		return false
	case query.IsRefused(queryErr), !query.IsTransient(queryErr):
		return true
	}
	dc.State.Update(func(m *State) { m.Refused++ })
	return dc.State.Get().Refused >= dc.Req.MonitorsFor(timing.Settled)
}

// RefusalReason returns why PostgreSQL refuses the agent, and how to fix that.
func (dc *Decider) RefusalReason(o Observation) *ocf.Error {
	if query.IsRefused(o.queryErr) || query.IsOtherInstance(o.queryErr) {
		return reason.Unreachable.With(o.processes.Postmaster, dc.Conf.Address())
	}
	why := reason.LoginRefused.Because(query.ServerError(o.queryErr))
	switch {
	case query.IsTooManyConnections(o.queryErr):
		why.Help = fmt.Sprintf(
			"end sessions that are not needed, or raise max_connections; a limit of the role alone: ALTER ROLE %s "+
				"CONNECTION LIMIT -1",
			dc.Conf.User.Name)
	case query.IsAuth(o.queryErr):
		why.Help = fmt.Sprintf(
			"put \"local all %s peer\" first into pg_hba.conf on every node; then, there: su %s -c %s",
			dc.Conf.User.Name, shell.Word(dc.Conf.User.Name),
			shell.Word(shell.Line(dc.Conf.BinDir+"/pg_ctl", "-D", dc.Conf.PGData, "reload")))
	}
	return why
}
