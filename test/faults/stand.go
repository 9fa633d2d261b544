package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"pgsqlms/test/lab"
)

// stand is the cluster that scenarios share. It comes up when it is needed, and is thrown away after a failure.
type stand struct {
	config lab.Config
	say    func(string)
	lab    *lab.Lab
	mode   Mode
	make   func(context.Context, lab.Config, func(string)) (*lab.Lab, error) // lab.Up
}

// readyBound is for a cluster that is up and was healthy a moment ago.
const readyBound = 90 * time.Second

// reshape makes a configuration that of the next cluster, and takes one of another shape away.
func (s *stand) reshape(ctx context.Context, config lab.Config) error {
	if shapeOf(config) == shapeOf(s.config) {
		return nil
	}
	s.config = config
	return s.discard(ctx)
}

// ready gives a cluster that is whole, with commits acknowledged as the mode has it.
func (s *stand) ready(ctx context.Context, mode Mode) (*lab.Lab, error) {
	if s.lab == nil {
		if err := s.up(ctx, mode); err != nil {
			return nil, err
		}
	}
	if err := s.whole(ctx); err != nil {
		return nil, err
	}
	if s.mode != mode {
		if err := s.setMode(ctx, mode); err != nil {
			return nil, err
		}
	}
	return s.lab, nil
}

// up brings a cluster up. After a failure, what it has made is gone.
func (s *stand) up(ctx context.Context, mode Mode) error {
	config := s.config
	config.Sync, config.ClientNetwork = mode == Sync, shapeOf(config).clientNetwork()
	s.say("bringing a cluster up: " + shapeOf(config).String())
	l, err := s.make(ctx, config, nil)
	if err != nil {
		return fmt.Errorf("bring the cluster up: %w", err)
	}
	s.lab, s.mode = l, mode
	return nil
}

func (s *stand) whole(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyBound)
	defer cancel()
	return s.lab.WaitWhole(ctx)
}

// setMode changes how commits are acknowledged, and lets the primary's monitor see it.
func (s *stand) setMode(ctx context.Context, mode Mode) error {
	s.say("replication is " + string(mode) + " from now on")
	if err := s.lab.ConfigurePostgres(ctx, settings(s.lab, mode, nil)); err != nil {
		return err
	}
	primary, err := s.lab.Primary(ctx)
	if err != nil {
		return err
	}
	want := map[Mode]string{Sync: "quorum", Async: "async"}[mode]
	err = lab.Await(ctx, 20*time.Second, 100*time.Millisecond, func(ctx context.Context) error {
		others, err := s.lab.SQL(ctx, primary,
			"select count(*) from pg_stat_replication where sync_state <> '"+want+"'")
		if err != nil || others != "0" {
			return errors.Join(fmt.Errorf("%s standbys whose state is not %s", others, want), err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	s.mode = mode
	return lab.Pause(ctx, s.monitor()+time.Second)
}

// settings are those of PostgreSQL in a mode, with others that a scenario wants.
func settings(l *lab.Lab, mode Mode, more map[string]string) map[string]string {
	var names []string
	for _, n := range l.Nodes() {
		names = append(names, n.Name)
	}
	s := map[string]string{}
	switch {
	case l.Config().Init: // whose mode is a parameter
	case mode == Sync:
		s["synchronous_standby_names"] = fmt.Sprintf("ANY 1 (%s)", strings.Join(names, ","))
	default:
		s["synchronous_standby_names"] = ""
	}
	maps.Copy(s, more)
	return s
}

// monitor is the interval of the promoted role's.
func (s *stand) monitor() time.Duration {
	return cmp.Or(lab.MonitorInterval(s.config.Ops, "Promoted"), 15*time.Second)
}

// tidy takes back what a scenario may have left, whether it was played to its end or not.
func (s *stand) tidy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	l := s.lab
	errs := []error{l.SetFencing(ctx, lab.FencingMode{Reboot: s.reboot()})}
	power, err := l.Power(ctx)
	errs = append(errs, err)
	for name, state := range power {
		if state.Frozen {
			errs = append(errs, l.Thaw(ctx, name))
		}
		if state.Cut != "" {
			errs = append(errs, l.Heal(ctx, name))
		}
		if state.Unlinked {
			errs = append(errs, l.HealClientLink(ctx, name))
		}
		if state.Powered {
			errs = append(errs, l.Unblock(ctx, name))
			continue
		}
		errs = append(errs, l.Boot(ctx, name))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if err := s.whole(ctx); err != nil {
		return err
	}
	if err := l.ConfigurePostgres(ctx, settings(l, s.mode, nil)); err != nil {
		return err
	}
	for _, n := range l.Nodes() { // one that had no power has missed it
		if _, err := l.Run(ctx, n.Name, "sh", "-ec", localMethod(l, "scram-sha-256", "peer")); err != nil {
			return err
		}
	}
	if shapeOf(s.config).unaided() {
		return nil
	}
	node := l.Nodes()[0].Name
	if _, err := l.Run(ctx, node, "crm_resource", "--cleanup", "--resource", lab.Resource); err != nil {
		return err
	}
	return s.whole(ctx)
}

func (s *stand) reboot() time.Duration {
	if s.config.FenceReboot == 0 {
		return 3 * time.Second
	}
	return s.config.FenceReboot
}

// discard takes the cluster away.
func (s *stand) discard(ctx context.Context) error {
	if s.lab == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	err := s.lab.Down(ctx)
	s.lab = nil
	return err
}
