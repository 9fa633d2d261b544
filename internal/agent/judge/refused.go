package judge

import (
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
)

// AddressAdvice are the commands that set the parameters to where PostgreSQL listens.
func (jd *Judge) AddressAdvice(d pg.ActualAddress) string {
	set := func(name string, value any) string {
		return fmt.Sprintf("crm_resource -r %s -p %s -v %v", shell.Word(jd.req.Instance), shell.Word(name), shell.Word(fmt.Sprint(value)))
	}
	switch {
	case d.Port == jd.conf.Port:
		return set("pghost", d.Host)
	case d.Host == jd.conf.Host:
		return set("pgport", d.Port)
	}
	return set("pghost", d.Host) + "; " + set("pgport", d.Port)
}

// refusedFor is how long an instance may have no connection to spare, or another reason that passes,
// before that is shown.
var refusedFor = timing.Settled

// IsPersistentlyRefused says whether the agent is kept out for good, as far as it can tell. What passes by itself has to
// last; of a server that does not answer in time, misses.go and judge.go are to say what becomes.
func (jd *Judge) IsPersistentlyRefused(s Observation) bool {
	return s.recurring && s.HasPostmaster() && jd.refusalPersists(s.queryErr)
}

func (jd *Judge) refusalPersists(asked error) bool {
	switch {
	case pg.IsTimeout(asked), pg.IsStartingUp(asked):
		return false
	case pg.IsRefused(asked), !pg.IsTransient(asked):
		return true
	}
	jd.state.Update(func(m *State) { m.Refused++ })
	return jd.state.Get().Refused >= jd.req.MonitorsFor(refusedFor)
}

// RefusalReason is what was found, and what mends it.
func (jd *Judge) RefusalReason(s Observation) *ocf.Error {
	if pg.IsRefused(s.queryErr) || pg.IsOtherInstance(s.queryErr) {
		return reason.Unreachable.With(s.processes.Postmaster, jd.conf.Address())
	}
	why := reason.LoginRefused.Because(pg.ServerError(s.queryErr))
	switch {
	case pg.IsTooManyConnections(s.queryErr):
		why.Help = fmt.Sprintf("end sessions that are not needed, or raise max_connections; a limit of the role alone: ALTER ROLE %s CONNECTION LIMIT -1", jd.conf.User.Name)
	case pg.IsAuth(s.queryErr):
		why.Help = fmt.Sprintf("put \"local all %s peer\" first into pg_hba.conf on every node; then, there: su %s -c %s",
			jd.conf.User.Name, shell.Word(jd.conf.User.Name), shell.Word(shell.Line(jd.conf.BinDir+"/pg_ctl", "-D", jd.conf.PGData, "reload")))
	}
	return why
}
