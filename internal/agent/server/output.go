package server

// prepareOutput makes the file that a new postmaster writes to, owned by its user.
// Without it PostgreSQL's output is lost, which is no reason not to start.
func (srv *Server) prepareOutput() {
	if err := srv.host.PrepareLog(srv.conf.LogPath, srv.conf.User); err != nil {
		srv.log.Warnf("PostgreSQL's output goes to /dev/null: %v", err)
		srv.conf.LogPath = ""
		srv.openInstance()
	}
}
