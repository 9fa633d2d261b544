package server

// withOutput creates the file that a new postmaster writes to, owned by its user, and returns the Server that is to launch it.
// Without the file PostgreSQL's output is lost, which is no reason not to start.
func (srv *Server) withOutput() *Server {
	err := srv.host.PrepareLog(srv.conf.LogPath, srv.conf.User)
	if err == nil {
		return srv
	}
	srv.log.Warnf("PostgreSQL's output goes to /dev/null: %v", err)
	conf := *srv.conf
	conf.LogPath = ""
	return srv.withConfig(conf)
}
