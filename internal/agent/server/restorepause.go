package server

import (
	"time"

	"pgsqlms/internal/agent/system"
)

// A standby calls restore_command before it looks in pg_wal, and before it connects to a primary. A change of the
// primary takes about ten calls, on the candidate and then on the standby that commits wait for. All WAL that
// matters is on the nodes then. So there is one rule: while the cluster waits for a standby, that standby does without
// the archive.
//
// With pause_restore_command the agent pauses the command, which takes no time and is undone as easily. Otherwise, or
// if the pause has no effect because the server was started without the filter, the standby is restarted without
// restore_command. That is worth it only for a command that hangs.
//
// A pause ends after pauseDuration, at a start, and as soon as the standby or its election may need the archive.

const (
	// pauseDuration is when a standby's monitor ends a pause. It covers the checkpoint before a demotion.
	pauseDuration = time.Minute

	// maxPause is when a pause ends by itself, as it must in maintenance mode.
	maxPause = 10 * time.Minute

	// pauseTakesEffect is how long the filter gets to notice a pause.
	pauseTakesEffect = 2 * time.Second
)

// pauseFile returns the path of a file whose modification time is maxPause after the pause has begun. It is empty, or
// has the name from NoteNotInArchive.
func (v *View) pauseFile() string { return v.dir.Path(".restore-paused") }

func (v *View) pausedWithin(d time.Duration) bool {
	info, err := v.Host.Stat(v.pauseFile())
	return err == nil && system.Within(v.Host, info.Modified.Add(-maxPause), d)
}

// MayRestoreBePaused reports whether PostgreSQL's calls of restore_command may not reach the archive.
func (v *View) MayRestoreBePaused() bool {
	_, err := v.Host.Stat(v.pauseFile())
	return err == nil
}

// PauseRestore begins a pause of restore_command, or begins it again, if the parameter allows that.
func (v *View) PauseRestore() { v.pauseRestore(nil) }

// NoteNotInArchive is PauseRestore, and notes that the archive lacks a file. The note ends with the pause, and when the
// pause begins again.
func (v *View) NoteNotInArchive(name string) { v.pauseRestore([]byte(name)) }

// IsNotedNotInArchive reports whether that note names a file.
func (v *View) IsNotedNotInArchive(name string) bool {
	note, err := v.Host.ReadFile(v.pauseFile())
	return err == nil && string(note) == name
}

func (v *View) pauseRestore(note []byte) {
	if !v.Conf.PauseRestoreCommand {
		return
	}
	err := v.Host.ReplaceFile(v.pauseFile(), note)
	if err == nil {
		err = v.Host.SetModified(v.pauseFile(), v.Host.Now().Add(maxPause))
	}
	if err != nil {
		v.Log.Infof("restore_command is not paused: %v", err)
	}
}

// TryRestorePause is PauseRestore for a caller that has found restore_command running. It reports false if no pause
// will end that call, so that only a restart can.
func (v *View) TryRestorePause() bool {
	if !v.pausedWithin(maxPause) {
		v.PauseRestore()
	}
	return v.pausedWithin(pauseTakesEffect)
}

// ResumeRestore ends a pause of restore_command.
func (v *View) ResumeRestore() { _ = v.Host.Remove(v.pauseFile()) } // as a rule there is none

// EndOldRestorePause ends a pause that has lasted for pauseDuration.
func (v *View) EndOldRestorePause() {
	if v.MayRestoreBePaused() && !v.pausedWithin(pauseDuration) {
		v.ResumeRestore()
	}
}
