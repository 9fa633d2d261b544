package server

const OrphanTimeout = orphanTimeout

func (s *Server) NoteRestart() error { return s.markRestarted() }
