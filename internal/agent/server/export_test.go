package server

const (
	OrphanPatience = orphanPatience
	ReplayStands   = replayStands
)

func (srv *Server) NoteRestart() error { return srv.restarted.set() }
