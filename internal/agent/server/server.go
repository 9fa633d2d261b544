package server

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// Server starts and stops this node's PostgreSQL.
type Server struct {
	*View
	Open     func(pg.Config) system.Postgres
	Claim    *claim.Claim
	Settings *SettingsKeeper

	override *setting // what this copy's starts set in place of the configuration, if anything
}

type setting struct{ name, value string }

// withInstance returns a copy of the Server that acts on db.
func (s *Server) withInstance(db system.Postgres) *Server {
	other, view := *s, *s.View
	view.DB = db
	other.View = &view
	return &other
}

// withSetting returns a copy of the Server whose starts override one setting.
func (s *Server) withSetting(name, value string) *Server {
	other := s.withInstance(s.DB.WithSetting(name, value))
	other.override = &setting{name, value}
	return other
}

// withConfig returns a copy of the Server that acts on the instance that conf describes.
func (s *Server) withConfig(conf action.Config) *Server {
	other := s.withInstance(s.Open(conf.Instance()))
	other.Conf = &conf
	if o := s.override; o != nil {
		return other.withSetting(o.name, o.value)
	}
	return other
}
