package newdata

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/text/pattern"
)

// A repair in place must not write into the mount point of a volume that is not mounted. Once it is, the volume would
// hide that part of the new data behind old or half-changed files, and nothing would keep the agent from starting them.

// VolumesFile in the work directory lists the mount points that the data had before their first change.
const VolumesFile = "volumes"

// noteVolumes writes that list. It leaves out those that hold the work directory: without them nobody finds the list.
func (p *InPlace) noteVolumes(mounted []string) error {
	r := p.r
	places := append(slices.Collect(maps.Values(p.tablespaces)), r.dir, filepath.Join(r.dir, walDir))
	text, err := json.Marshal(slices.DeleteFunc(slices.Clone(mounted), func(point string) bool {
		holds := func(place string) bool { return volumes.IsWithin(safefile.Resolve(place), point) }
		return holds(r.work) || !slices.ContainsFunc(places, holds) && !volumes.IsWithin(point, r.dir)
	}))
	if err != nil {
		return err
	}
	return safefile.Replace(filepath.Join(r.work, VolumesFile), string(text)+"\n", 0o600)
}

// checkVolumes returns an error if one of the listed volumes is not mounted.
func (p *InPlace) checkVolumes(mounted []string) error {
	missing, err := missingVolumes(p.r.work, mounted)
	if len(missing) > 0 {
		return fmt.Errorf("nothing is mounted at %s, expected a volume of the half-changed data; to do: mount it",
			missing[0])
	}
	return err
}

// missingVolumes returns those of the listed mount points at which nothing is mounted.
func missingVolumes(work string, mounted []string) (points []string, err error) {
	text, err := safefile.Read(filepath.Join(work, VolumesFile), safefile.MaxLarge)
	if err == nil {
		err = json.Unmarshal(text, &points)
	}
	// A missing file is the administrator's word that a volume is gone for good.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s: %s", ErrMountsUnknown, filepath.Join(work, VolumesFile), err.Error())
	}
	return slices.DeleteFunc(points, func(point string) bool { return slices.Contains(mounted, point) }), nil
}

// vacantPlace returns the directory of pg_wal or of a tablespace that has nothing of this instance, as when its volume
// is not mounted; empty if there is none.
func vacantPlace(dir string, spaces Tablespaces) string {
	log := filepath.Join(dir, walDir)
	names, err := safefile.ListNames(log)
	isVacant := err == nil && !slices.ContainsFunc(names, func(name string) bool { return name != lostAndFound })
	if place := safefile.Resolve(log); isVacant || errors.Is(err, fs.ErrNotExist) && place != log {
		return place
	}
	prefix := "PG_"
	text, _ := safefile.Read(filepath.Join(dir, "PG_VERSION"), safefile.MaxSmall)
	if major, err := datadir.ParseVersionFile(string(text)); err == nil {
		prefix = volumes.TablespacePrefix(major)
	}
	for _, space := range slices.Sorted(maps.Values(spaces)) {
		if !hasEntry(space, prefix) {
			return space
		}
	}
	return ""
}

// archiversScratch matches a path in which an archiver keeps what it has fetched ahead, or its notes of what it has
// sent ahead. It makes them anew if they are gone. These are the directories of WAL-G, WAL-E and pg_probackup, and the
// queues of a pgBackRest whose spool-path lies in pg_wal.
var archiversScratch = pattern.New(
	`^pg_wal/(\.wal-g|walg_data|\.wal-e|pbk_prefetch|([^/]+/)*archive/[^/]+/(in|out))(/|$)`)

// isScratch reports whether a path in the data directory is an archiver's scratch, or a directory with nothing else.
func isScratch(dir, path string) bool {
	if archiversScratch.MatchString(path) {
		return true
	}
	if found, _ := isDirectory(filepath.Join(dir, path)); !found {
		return false
	}
	names, err := safefile.ListNames(filepath.Join(dir, path))
	isOther := func(name string) bool { return !isScratch(dir, filepath.Join(path, name)) }
	return err == nil && len(names) > 0 && !slices.ContainsFunc(names, isOther)
}

// foreignInWAL returns a directory in pg_wal that somebody may miss, such as an archive on the same volume; empty if
// there is none. Both pg_rewind and a new copy would remove it.
func foreignInWAL(dir string) string {
	log := filepath.Join(dir, walDir)
	names, _ := safefile.ListNames(log)
	slices.Sort(names)
	known := []string{"archive_status", "summaries", lostAndFound, stagingDir, datadir.KeptWALDir}
	for _, name := range names {
		if slices.Contains(known, name) || isScratch(dir, filepath.Join(walDir, name)) {
			continue
		}
		if found, _ := isDirectory(filepath.Join(log, name)); found {
			return filepath.Join(log, name)
		}
	}
	return ""
}
