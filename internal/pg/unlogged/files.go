package unlogged

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/sys/runner"
)

// keptDir is the directory of the second names, in each database's directory: a hard link cannot leave its file system.
// pg_basebackup, pg_checksums and backup programs skip names that begin with pgsql_tmp. A start empties only pgsql_tmp
// itself.
const keptDir = "pgsql_tmp.pgsqlms-unlogged"

const initFork = "_init"

// databaseDirs returns the directories of all databases, in all tablespaces.
func databaseDirs(dataDir string, major int) (dirs []string, err error) {
	links, err := entries(filepath.Join(dataDir, "pg_tblspc"), isNumber)
	if err != nil {
		return nil, err
	}
	tablespaces := []string{filepath.Join(dataDir, "base")}
	for _, link := range links {
		own, err := entries(link, func(name string) bool {
			return strings.HasPrefix(name, volumes.TablespacePrefix(major))
		})
		if err != nil {
			return nil, err
		}
		tablespaces = append(tablespaces, own...)
	}
	for _, tablespace := range tablespaces {
		databases, err := entries(tablespace, isNumber)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, databases...)
	}
	return dirs, nil
}

// entries returns the paths of the wanted entries of a directory; none if there is no such directory.
func entries(dir string, wanted func(name string) bool) (paths []string, err error) {
	names, err := safefile.ListNames(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	for _, name := range names {
		if wanted(name) {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths, err
}

func isNumber(name string) bool { return name != "" && strings.Trim(name, "0123456789") == "" }

func anyName(string) bool { return true }

// relationOf returns the number in the name of a relation's file, as in 16384, 16384.1 and 16384_fsm; empty for another
// file.
func relationOf(name string) string {
	name, segment, segmented := strings.Cut(name, ".")
	number, fork, _ := strings.Cut(name, "_")
	if !isNumber(number) || segmented && !isNumber(segment) ||
		!slices.Contains([]string{"", "fsm", "vm", "init"}, fork) {
		return ""
	}
	return number
}

// database is a database's directory in one tablespace, if it has unlogged relations.
type database struct {
	dir   string
	files []string // the names that a recovery deletes
}

// oid returns the database's OID.
func (d database) oid() string { return filepath.Base(d.dir) }

// scan returns the directories that have unlogged relations.
func scan(ctx context.Context, dirs []string) (found []database, err error) {
	for _, dir := range dirs {
		names, err := safefile.ListNames(dir)
		if errors.Is(err, fs.ErrNotExist) { // dropped meanwhile
			continue
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		relations := map[string]bool{}
		for _, name := range names {
			if number, is := strings.CutSuffix(name, initFork); is && isNumber(number) {
				relations[number] = true
			}
		}
		if len(relations) > 0 {
			files := slices.DeleteFunc(names, func(name string) bool {
				return !relations[relationOf(name)] || strings.Contains(name, initFork)
			})
			found = append(found, database{dir, files})
		}
	}
	return found, nil
}

// inDatabases calls do with the directories of an instance's databases, as its system user.
func inDatabases(i *pg.Instance, do func(dirs []string) error) error {
	major, err := i.Version()
	if err != nil {
		return err
	}
	return runner.AsUser(i.Config().User, func() error {
		dirs, err := databaseDirs(i.Config().DataDir, major)
		if err != nil {
			return err
		}
		return do(dirs)
	})
}

// scanInstance is scan for all databases of an instance.
func scanInstance(ctx context.Context, i *pg.Instance) (found []database, err error) {
	err = inDatabases(i, func(dirs []string) (err error) {
		found, err = scan(ctx, dirs)
		return err
	})
	return found, err
}

// Exist reports whether an instance has unlogged relations. It needs no server.
func Exist(ctx context.Context, i *pg.Instance) (bool, error) {
	found, err := scanInstance(ctx, i)
	return len(found) > 0, err
}
