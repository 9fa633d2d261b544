package agent

import (
	"pgsqlms/internal/past"
)

// logDir is where PostgreSQL's output goes before, or without, a log of its own. It
// is root's, so nobody can plant a link in it. PGSQLMS_LOG_DIR in Pacemaker's
// environment (/etc/default/pacemaker, /etc/sysconfig/pacemaker) names another.
const logDir = past.DefaultDir

// prepareOutput makes the file that a new postmaster writes to, owned by its user.
// Without it PostgreSQL's output is lost, which is no reason not to start.
func (srv *serverControl) prepareOutput() {
	if err := srv.host.PrepareLog(srv.conf.logPath, srv.conf.user); err != nil {
		srv.log.Warnf("PostgreSQL's output goes to /dev/null: %v", err)
		srv.conf.logPath = ""
		srv.openInstance()
	}
}
