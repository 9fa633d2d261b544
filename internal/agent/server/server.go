package server

import (
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/server/template"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// Server starts and stops this node's PostgreSQL.
type Server struct {
	*View
	Open      func(pg.Config) system.Postgres
	Claim     *claim.Claim
	Settings  *SettingsKeeper
	Templates *template.Keeper

	overrides []setting // what this copy's starts set in place of the configuration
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
	other.overrides = append(slices.Clip(s.overrides), setting{name, value})
	return other
}

// withConfig returns a copy of the Server that acts on the instance that conf describes.
func (s *Server) withConfig(conf action.Config) *Server {
	other := s.withInstance(s.Open(conf.Instance()))
	other.Conf = &conf
	for _, o := range s.overrides {
		other.DB = other.DB.WithSetting(o.name, o.value)
	}
	return other
}
