package crm

import (
	"slices"
	"strings"

	"github.com/beevik/etree"

	"pgsqlms/internal/ocf"
)

// Colocation is a colocation of two resources: Resource runs where With does.
type Colocation struct {
	ID       string // of the constraint
	Resource string
	With     string
	WithRole Role // the role of With; empty for any
	Score    int

	OfSeveral bool // the constraint has resource sets or a tag, and so stands for other colocations, too
}

// colocatedSet is a resource set, or one side of a constraint without any.
type colocatedSet struct {
	members    []string
	role       Role
	score      int
	sequential bool
	reversed   bool // each member runs with the next one, by the deprecated attribute ordering
}

// readColocations returns the pairs that a constraint stands for. In a sequential set, each member runs with the one
// before it. A set runs with the next set: a sequential one by its first member, and with that set's last member. See
// unpack_colocation_set and colocate_rsc_sets in pcmk_sched_colocation.c.
func readColocations(root, constraint *etree.Element) (pairs []Colocation) {
	score, _ := parseScore(attr(constraint, "score"))
	add := func(resource, with string, role Role, score int) {
		pairs = append(pairs, Colocation{
			ID: attr(constraint, "id"), Resource: resource, With: with, WithRole: role, Score: score,
		})
	}
	sets := readColocatedSets(root, constraint, score)
	for i, set := range sets {
		chain := slices.Clone(set.members)
		if set.reversed {
			slices.Reverse(chain)
		}
		for n := 1; set.sequential && n < len(chain); n++ {
			add(chain[n], chain[n-1], set.role, set.score)
		}
		if i == 0 {
			continue
		}
		placed, with := sets[i-1].members, set.members
		if sets[i-1].sequential {
			placed = placed[:1]
		}
		if set.sequential {
			with = with[len(with)-1:]
		}
		for _, resource := range placed {
			for _, other := range with {
				add(resource, other, set.role, score)
			}
		}
	}
	for i := range pairs {
		pairs[i].OfSeveral = len(pairs) > 1
	}
	return pairs
}

// readColocatedSets returns the sets of a constraint that have members.
func readColocatedSets(root, constraint *etree.Element, score int) (sets []colocatedSet) {
	if resource := attr(constraint, "rsc"); resource != "" {
		return []colocatedSet{
			{members: tagged(root, resource)},
			{members: tagged(root, attr(constraint, "with-rsc")), role: roleOf(attr(constraint, "with-rsc-role"))},
		}
	}
	for _, e := range constraint.SelectElements("resource_set") {
		if e = resolveRef(root, e); e == nil {
			continue
		}
		set := colocatedSet{
			role: roleOf(attr(e, "role")), score: score, reversed: strings.EqualFold(attr(e, "ordering"), "listed"),
			sequential: attr(e, "sequential") == "" || ocf.IsTrue(attr(e, "sequential")),
		}
		if own := attr(e, "score"); own != "" {
			set.score, _ = parseScore(own)
		}
		for _, ref := range e.SelectElements("resource_ref") {
			set.members = append(set.members, tagged(root, attr(ref, "id"))...)
		}
		if len(set.members) > 0 {
			sets = append(sets, set)
		}
	}
	return sets
}

// tagged returns the resources of the tag with that id, or else the id.
func tagged(root *etree.Element, id string) (resources []string) {
	tag := byID(root.FindElements("./configuration/tags/tag"), id)
	if tag == nil {
		return []string{id}
	}
	for _, ref := range tag.SelectElements("obj_ref") {
		resources = append(resources, attr(ref, "id"))
	}
	return resources
}
