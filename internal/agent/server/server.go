package server

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// Server starts and stops this node's PostgreSQL.
type Server struct {
	*View
	open     func(pg.Config) system.Postgres
	claim    *claim.Claim
	settings Settings

	override *setting // what this copy's starts set in place of the configuration, if anything
}

type setting struct{ name, value string }

// New returns the Server of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, open func(pg.Config) system.Postgres,
	host Host, state state.Section[State], replayState state.Section[replay.State], dir *state.Dir, claim *claim.Claim, settings Settings,
) *Server {
	restarted := restartMark{host: host, dir: dir}
	tracker := replay.New(log, db, host, replayState, restarted.within)
	view := &View{Replay: tracker, req: req, conf: conf, log: log, db: db, host: host, state: state, restarted: restarted}
	return &Server{View: view, open: open, claim: claim, settings: settings}
}

// withInstance returns a copy of the Server that acts on db.
func (s *Server) withInstance(db Postgres) *Server {
	other, view := *s, *s.View
	view.db = db
	other.View = &view
	return &other
}

// withSetting returns a copy of the Server whose starts override one setting.
func (s *Server) withSetting(name, value string) *Server {
	other := s.withInstance(s.db.WithSetting(name, value))
	other.override = &setting{name, value}
	return other
}

// withConfig returns a copy of the Server that acts on the instance that conf describes.
func (s *Server) withConfig(conf config.Config) *Server {
	other := s.withInstance(s.open(conf.Instance()))
	other.conf = &conf
	if o := s.override; o != nil {
		return other.withSetting(o.name, o.value)
	}
	return other
}
