package diagnosis

import (
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/text/console"
)

// LackedTablespaces names the directories of tablespaces without which standbys do not start; empty if there are none.
func (d *Diagnosis) LackedTablespaces() string {
	nodes := map[string][]string{}
	for _, v := range d.Nodes {
		if dir := d.SelfTestOf(v.Name).Failure.Tablespace; dir != "" && !v.serves() && d.hasFailed(v.Name) {
			nodes[dir] = append(nodes[dir], v.Name)
		}
	}
	var found []string
	for _, dir := range slices.Sorted(maps.Keys(nodes)) {
		found = append(found, "the tablespace directory "+dir+" is needed on "+console.And(nodes[dir]))
	}
	return strings.Join(found, "; ")
}
