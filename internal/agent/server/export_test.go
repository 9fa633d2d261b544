package server

const (
	OrphanPatience = orphanPatience
	ReplayStands   = replayStands
)

func (srv *Server) NoteRestart() error { return srv.noteRestart() }

func (srv *Server) Replays() bool { return srv.replays }
