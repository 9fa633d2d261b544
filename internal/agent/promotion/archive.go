package promotion

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync/atomic"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/restored"
)

// A promotion calls restore_command about six times, one call after the other, and only two answers matter:
//   - Does the archive have the history file of the next timeline? Example: n3 began timeline 5, archived its history
//     file, and was rebuilt. If n2 began timeline 5, too, the archive would refuse its files, or mix the two timelines.
//   - Does it have the segment in which this node's WAL ends? Example: replication is asynchronous, n2 lags, and n1
//     archives a segment before it is lost. Without the archive, n2 would lose those commits.
//
// So while the command is paused, the agent asks for these two files itself, at the same time.
//
// In a switchover the candidate has all WAL of the old primary, or it is not promoted. Only the first question is left
// then, and the agent asks it before the demotion, while the clients still write.

// AskArchiveBeforeSwitchover notes for AskArchive that the archive lacks the next history file, or does not answer. It
// is for the notification before the demotion, on any node. After any other outcome AskArchive asks again, and so it
// does if a notification before the promotion has begun the pause anew.
func (p *Promoter) AskArchiveBeforeSwitchover(ctx context.Context) {
	if !p.Req.MovesOnlyPrimary() || p.Req.Transition().Candidate != p.Req.Node() || !p.Server.MayRestoreBePaused() {
		return
	}
	if history, err := p.askArchive(ctx); err == nil {
		p.Server.NoteNotInArchive(history)
	}
}

// AskArchive ends a pause of restore_command if the archive has something for this promotion, or if that cannot be
// determined. PostgreSQL then asks by itself. An archive that does not answer counts as empty after
// server.RestoreCommandTimeout, as it does without a pause.
func (p *Promoter) AskArchive(ctx context.Context) {
	if !p.Server.MayRestoreBePaused() {
		return
	}
	if _, err := p.askArchive(ctx); err != nil && !errors.Is(err, restored.ErrNoCommand) {
		p.Log.Infof("the promotion uses restore_command: %v", err)
		p.Server.ResumeRestore()
	}
}

// askArchive returns the name of the next history file, and no error, if the promotion can do without the archive.
func (p *Promoter) askArchive(ctx context.Context) (history string, err error) {
	archive, err := p.DB.OpenRestorer(ctx)
	if err != nil {
		return "", err
	}
	position, err := p.Server.WALPosition(ctx)
	if err != nil {
		return "", err
	}
	next := position.End.Timeline + 1

	// The two files are enough only if this node knows of no later timeline. Example: n2 has begun timeline 5, archived
	// WAL of it, and is lost. n3 has the history file or a placeholder, and its WAL still ends on timeline 4.
	if _, err := p.DB.History(next); !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("timeline %d may be in use", next)
	}
	history = next.HistoryFile()
	switch {
	case !p.Req.MovesOnlyPrimary():
		err = p.checkAbsent(ctx, archive, history, position.End.SegmentFile(archive.SegmentSize()))
	case !p.Server.IsNotedNotInArchive(history):
		err = p.checkAbsent(ctx, archive, history)
	}
	return history, err
}

// checkAbsent returns an error if the archive delivers one of the files.
func (p *Promoter) checkAbsent(ctx context.Context, archive system.Restorer, names ...string) error {
	ctx, cancel := context.WithTimeout(ctx, server.RestoreCommandTimeout)
	defer cancel()
	var unanswered atomic.Bool
	err := parallel.Each(names, func(name string) error {
		has, err := archive.Has(ctx, name)
		switch {
		case has:
			return fmt.Errorf("it delivers %s", name)
		case errors.Is(err, context.DeadlineExceeded):
			unanswered.Store(true)
			return nil
		}
		return err
	})
	if err == nil && unanswered.Load() {
		p.warnOfArchive("for " + strings.Join(names, " and "))
	}
	return err
}

// warnOfArchive logs that the promotion continues without the archive. call names the program or the files.
func (p *Promoter) warnOfArchive(call string) {
	p.Log.Warnf("the promotion of %s is held up by restore_command (%s), which has brought nothing for %s: "+
		"the standby is promoted without it, with the WAL that it has", p.Conf.DataDir, call,
		server.RestoreCommandTimeout)
}
