package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// archiveTimeout limits archive_command for one file.
const archiveTimeout = time.Minute

// ErrNoArchiveCommand means that archive_command cannot be run by hand: the server uses archive_library, or does not
// archive.
var ErrNoArchiveCommand = errors.New("there is no archive_command")

// archiveNameChars are the characters in the file names that PostgreSQL archives (VALID_XFN_CHARS in pgarch.h).
const archiveNameChars = "0123456789ABCDEF.abcehikloprstuy"

// Unarchived returns the WAL files in a data directory that are marked as ready for archiving. It runs as the system
// user.
func Unarchived(dir string) []string { return readyIn(filepath.Join(dir, archiveStatus)) }

// readyIn returns the files that are marked as ready in a directory of marks.
func readyIn(status string) (names []string) {
	marks, _ := safefile.ListNames(status)
	for _, mark := range marks {
		if name, found := strings.CutSuffix(mark, string(ArchiveReady)); found && timelineOfFile(name) != 0 &&
			strings.Trim(name, archiveNameChars) == "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Archive runs archive_command for each file on behalf of a stopped instance, in the data directory and with the
// server's environment. It returns the files that the command refused, which may already be in the archive. The error
// is for a command that did not finish; no further file is tried then.
func (d *Dir) Archive(ctx context.Context, names []string) (refused []string, err error) {
	line, err := d.archiveCommand(ctx)
	if err != nil {
		return names, err
	}
	for n, name := range names {
		taken, err := d.archiveFile(ctx, line, "pg_wal/"+name)
		if err != nil {
			return append(refused, names[n:]...), err
		}
		if !taken {
			refused = append(refused, name)
		} else if err := d.MarkWALFile(name, ArchiveDone); err != nil {
			return append(refused, names[n+1:]...), err
		}
	}
	return refused, nil
}

// archiveCommand reads archive_command from the configuration files.
func (d *Dir) archiveCommand(ctx context.Context) (string, error) {
	const mode, archive = "archive_mode", "archive_command"
	settings, err := d.Settings(ctx, mode, archive)
	if err == nil && (settings[mode] == "off" || settings[archive] == "") {
		err = ErrNoArchiveCommand
	}
	return settings[archive], err
}

// archiveFile runs archive_command for one file and reports whether it succeeded.
func (d *Dir) archiveFile(ctx context.Context, line, path string) (taken bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, archiveTimeout)
	defer cancel()
	name := filepath.Base(path)
	if taken, err = d.RunWALCommand(ctx, line, name, path); err != nil {
		return false, fmt.Errorf("archive_command, for %s: %w", name, err)
	}
	return taken, nil
}

// WALCommand returns archive_command or restore_command for one file, to be run through a shell as PostgreSQL does
// (shell_archive.c). %r, the oldest file still needed, is set so that nothing can be removed.
func WALCommand(line, name, path string) runner.Cmd {
	line = strings.NewReplacer("%%", "%", "%p", path, "%f", name, "%r", strings.Repeat("0", 24)).Replace(line)
	return runner.Cmd{Path: "/bin/sh", Args: []string{"-c", line}}
}

// RunWALCommand runs a WALCommand with the server's directory, user, umask and environment.
func (c Config) RunWALCommand(ctx context.Context, line, name, path string) (runner.Result, error) {
	cmd := WALCommand("umask "+c.serverUmask()+"; "+line, name, path)
	cmd.Dir, cmd.User, cmd.Inherited = c.DataDir, &c.User, c.ServerEnvironment()
	return runner.Run(ctx, cmd)
}

// serverUmask returns the umask that a postmaster takes from the mode of its data directory
// (SetDataDirectoryCreatePerm in file_perm.c).
func (c Config) serverUmask() string {
	const groupAccess = 0o750
	var dir fs.FileInfo
	err := runner.AsUser(c.User, func() (err error) {
		dir, err = os.Stat(c.DataDir)
		return err
	})
	if err == nil && dir.Mode()&groupAccess == groupAccess {
		return "027"
	}
	return "077"
}

// RunWALCommand reports whether such a command has succeeded.
func (d *Dir) RunWALCommand(ctx context.Context, line, name, path string) (done bool, err error) {
	result, err := d.cfg.RunWALCommand(ctx, line, name, path)
	return err == nil && result.Code == 0, err
}
