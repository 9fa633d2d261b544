package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// RestartInPlace starts a primary again, and returns when it accepts connections.
func (srv *Server) RestartInPlace(ctx context.Context) error {
	server, err := srv.LaunchInPlace(ctx)
	if err != nil {
		return err
	}
	return srv.AwaitInPlace(ctx, server)
}

// LaunchInPlace returns when the actions can find the server. ClaimRestart has succeeded before.
func (srv *Server) LaunchInPlace(ctx context.Context) (system.Launched, error) {
	defer func() { _ = srv.claim.EndRestart() }() // the actions find the server then, or none is coming
	if err := srv.noteRestart(); err != nil {     // without the note it would start the server again and again
		return nil, err
	}
	if err := srv.EndOrphans(ctx); err != nil {
		return nil, err
	}
	srv.clearStaleLock()
	srv.prepareOutput()
	server, err := srv.db.Launch(ctx)
	if err == nil {
		// A server in its first moments may not be found by its working directory, and a stop would end without it.
		err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
			ended, _ := server.Exited()
			return ended || srv.db.PostmasterStatus() != pg.StatusNone, nil
		})
	}
	return server, err
}

func (srv *Server) AwaitInPlace(ctx context.Context, server system.Launched) error {
	err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if ended, how := server.Exited(); ended {
			return false, srv.ended(how)
		}
		return srv.db.PostmasterStatus() == pg.StatusReady, nil
	})
	if err == nil {
		_ = srv.noteRestart() // the standbys have ConnectGrace from now on
	}
	return err
}

// RestartedFile is the path of an empty file whose time is that of the last restart in place.
func (srv *Server) RestartedFile() string { return srv.dir.Path(".restarted") }

func (srv *Server) noteRestart() error { return srv.host.WriteFile(srv.RestartedFile(), nil) }

func (srv *Server) RestartedWithin(d time.Duration) bool {
	info, err := srv.host.Stat(srv.RestartedFile())
	return err == nil && system.Within(srv.host, info.Modified, d)
}
