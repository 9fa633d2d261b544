package newdata

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
)

// Tablespaces maps the OID of each tablespace, as pg_tblspc names it, to its directory.
type Tablespaces = map[string]string

// linkedTablespaces returns where the links in pg_tblspc lead.
func linkedTablespaces(dir string) Tablespaces {
	found, links := Tablespaces{}, filepath.Join(dir, tablespaceDir)
	names, _ := safefile.ListNames(links)
	for _, name := range names {
		link := filepath.Join(links, name)
		if target, err := os.Readlink(link); err == nil && filepath.IsAbs(target) {
			found[name] = target
		} else if err == nil {
			found[name] = safefile.Resolve(link)
		}
	}
	return found
}

// takenTablespaces returns those of data that Take has moved into the work directory. It returns none if pg_rewind has
// added a link, which may lead to another instance's directory.
func takenTablespaces(work string) Tablespaces {
	found := linkedTablespaces(filepath.Join(work, newData))
	if len(found) > notedElsewhere(filepath.Join(work, elsewhereMarker)).Tablespaces {
		return nil
	}
	return found
}

// nestedLink returns a link of pg_wal or of a tablespace that leads into the data directory; empty if there is none.
// What it leads to would count among the node's own files.
func nestedLink(dir string, spaces Tablespaces) string {
	links := []string{filepath.Join(dir, walDir)}
	for _, oid := range slices.Sorted(maps.Keys(spaces)) {
		links = append(links, filepath.Join(dir, tablespaceDir, oid))
	}
	for _, link := range links {
		if target := safefile.Resolve(link); target != link && volumes.IsWithin(target, dir) {
			return link
		}
	}
	return ""
}

// sharedTablespace returns a tablespace's directory that has more than one instance's entry; empty if there is none.
// pg_rewind would remove the others, such as those of another major version.
func sharedTablespace(spaces Tablespaces) string {
	for _, space := range slices.Sorted(maps.Values(spaces)) {
		names, _ := safefile.ListNames(space)
		if len(slices.DeleteFunc(names, func(name string) bool {
			return name == lostAndFound || name == stagingDir
		})) > 1 {
			return space
		}
	}
	return ""
}

// tablespacePrefix returns volumes.TablespacePrefix for the installed PostgreSQL.
func (p *InPlace) tablespacePrefix(ctx context.Context) (string, error) {
	major, err := p.r.data.db.ProgramVersion(ctx)
	return volumes.TablespacePrefix(major), err
}

// hasEntry reports whether the name of an entry in a directory begins with prefix.
func hasEntry(dir, prefix string) bool {
	names, _ := safefile.ListNames(dir)
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// placeTablespaces returns this node's directories, and the primary's for the tablespaces that this node lacks. It
// refuses one that cannot be written to, that another instance or tablespace uses, or that would count among the own
// files of the data directory data. It runs as the system user.
func placeTablespaces(data string, own, primary Tablespaces, prefix string) (Tablespaces, error) {
	all, taken := Tablespaces{}, map[string]bool{}
	maps.Copy(all, own)
	for oid, dir := range primary {
		if _, has := own[oid]; !has {
			all[oid] = dir
		}
		dir = all[oid]
		if taken[dir] || volumes.IsWithin(safefile.Resolve(dir), data) {
			return nil,
				fmt.Errorf(
					"the primary's tablespace %s would be in %s, expected a directory of its own outside of %s; "+
						"to do: rejoin by hand (docs/recovery.md)", oid, dir, data)
		}
		taken[dir] = true
		_ = os.Mkdir(dir, 0o700) // the next line tells
		if _, err := safefile.ListNames(dir); err != nil || !isWritable(dir) {
			return nil,
				fmt.Errorf(
					"the directory %s of a tablespace is missing or cannot be written to; to do: mount or create it",
					dir)
		}
		if !slices.Contains(slices.Collect(maps.Values(own)), dir) && hasEntry(dir, prefix) {
			return nil, fmt.Errorf("%s has a tablespace that is not this instance's, expected room for the "+
				"primary's; to do: move it away", dir)
		}
	}
	return all, nil
}
