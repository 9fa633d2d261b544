package crm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/beevik/etree"
)

// reader reads names and values from the CIB as Pacemaker does (pcmk__unpack_nvpair_blocks).
type reader struct {
	root *etree.Element
	at   ruleInput
}

// values maps names to their values.
type values map[string]string

// add merges into to the attribute sets of the given kind below parents. They form one list, in which a template's sets
// come before those of its resource. The set with the highest score wins, and among equals the later one; a name that
// already has a value keeps it. It returns the names whose value depends on a rule that cannot be evaluated here.
func (r reader) add(to values, kind string, parents ...*etree.Element) (open []string) {
	return r.addFirst(to, kind, "", parents...)
}

// addFirst is like add, but the set with the id first takes precedence over all others.
func (r reader) addFirst(to values, kind, first string, parents ...*etree.Element) (open []string) {
	settled := map[string]bool{}
	for name := range to {
		settled[name] = true
	}
	for _, set := range r.sets(kind, first, parents) {
		verdict := r.at.allowed(r.root, set)
		if verdict == fails {
			continue
		}
		for _, pair := range r.pairs(set) {
			switch name, value := pair[0], pair[1]; {
			case verdict == undecided && !settled[name]:
				open = append(open, name)
			case verdict == undecided:
			case strings.EqualFold(value, "#default"):
				delete(to, name)
			default:
				setOnce(to, name, value)
				settled[name] = true
			}
		}
	}
	return open
}

func (r reader) sets(kind, first string, parents []*etree.Element) (sets []*etree.Element) {
	for _, parent := range parents {
		if parent == nil {
			continue
		}
		for _, set := range parent.SelectElements(kind) {
			if set = resolveRef(r.root, set); set != nil {
				sets = append(sets, set)
			}
		}
	}
	slices.Reverse(sets)
	rank := func(set *etree.Element) int {
		if first != "" && attr(set, "id") == first {
			return 2 * Infinity
		}
		score, _ := parseScore(attr(set, "score"))
		return max(min(score, Infinity), -Infinity)
	}
	slices.SortStableFunc(sets, func(a, b *etree.Element) int { return cmp.Compare(rank(b), rank(a)) })
	return sets
}

// pairs returns the names and values of a set. Either may come from another nvpair, by id-ref.
func (r reader) pairs(set *etree.Element) (pairs [][2]string) {
	for _, e := range set.SelectElements("nvpair") {
		from := resolveRef(r.root, e)
		if from == nil {
			continue
		}
		name, value := cmp.Or(attr(e, "name"), attr(from, "name")), e.SelectAttr("value")
		if value == nil {
			value = from.SelectAttr("value")
		}
		if name != "" && value != nil {
			pairs = append(pairs, [2]string{name, value.Value})
		}
	}
	return pairs
}

// resolveRef resolves the id-ref of an element. It returns e itself if it has none, and nil if the target does not
// exist.
func resolveRef(root, e *etree.Element) *etree.Element {
	ref := attr(e, "id-ref")
	if ref == "" {
		return e
	}
	return byID(root.FindElements("//"+e.Tag), ref)
}
