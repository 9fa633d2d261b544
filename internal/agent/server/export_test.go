package server

const (
	OrphanTimeout      = orphanTimeout
	ReplayStallTimeout = replayStallTimeout
)

func (s *Server) NoteRestart() error { return s.restarted.set() }
