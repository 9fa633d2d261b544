package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// RestartInPlace starts a primary again, and returns when it accepts connections.
func (s *Server) RestartInPlace(ctx context.Context) error {
	launch, err := s.LaunchInPlace(ctx)
	if err != nil {
		return err
	}
	return s.AwaitInPlace(ctx, launch)
}

// CheckInPlace returns an error unless the next start is known to have WAL senders. Without them, PostgreSQL
// acknowledges commits at once, whatever synchronous_standby_names says (SyncRepRequested in syncrep.h). A restart in
// place passes neither the checks of a start nor those of a promotion, so this also makes up for a lost block.
func (s *Server) CheckInPlace(ctx context.Context) error {
	s.Templates.Keep(ctx)
	next, err := s.DB.Settings(ctx, "max_wal_senders")
	switch {
	case err != nil:
		return reason.Settings.Because(err, s.Conf.PGData)
	case next["max_wal_senders"] == "0":
		return reason.NoWALSenders.With()
	}
	return nil
}

// LaunchInPlace starts a primary again, and returns as soon as the actions can find it. The caller holds the claim
// (ClaimRestart).
func (s *Server) LaunchInPlace(ctx context.Context) (Launch, error) {
	defer func() { _ = s.Claim.EndRestart() }() // by then the actions can find the server, or none will come
	if err := s.markRestarted(); err != nil {   // without the mark the server would be restarted after every crash
		return Launch{}, err
	}
	if err := s.EndOrphans(ctx); err != nil {
		return Launch{}, err
	}
	if err := s.CheckInPlace(ctx); err != nil {
		return Launch{}, err
	}
	s.clearStalePidFile()
	launch, err := s.withOutput().launch(ctx)
	if err != nil {
		return Launch{}, err
	}
	// A server in its first moments may not be found by its working directory, and a stop would miss it.
	return launch, timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		ended, _ := launch.postmaster.Exited()
		return ended || s.DB.PostmasterStatus() != pg.StatusNone, nil
	})
}

// AwaitInPlace waits until the server that LaunchInPlace has started accepts connections.
func (s *Server) AwaitInPlace(ctx context.Context, launch Launch) error {
	err := timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if err := launch.exitError(); err != nil {
			return false, err
		}
		return s.DB.PostmasterStatus() == pg.StatusReady, nil
	})
	if err == nil {
		_ = s.markRestarted() // the standbys' time to reconnect begins now
	}
	return err
}

// RestartedFile returns the path of an empty file whose modification time is that of the last restart in place.
func (v *View) RestartedFile() string { return v.dir.Path(".restarted") }

// RestartedWithin reports whether the primary was restarted in place during the last d, after a crash or on request.
func (v *View) RestartedWithin(d time.Duration) bool {
	info, err := v.Host.Stat(v.RestartedFile())
	return err == nil && system.Within(v.Host, info.Modified, d)
}

func (s *Server) markRestarted() error { return s.Host.WriteFile(s.RestartedFile(), nil) }
