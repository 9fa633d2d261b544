package follow

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"pgsqlms/internal/pg/conftext"
)

// changesSince returns the changes that lead from a part's earlier items to its present ones.
func (f *files) changesSince(before, now []Item) (changes []Change) {
	earlier, present := byName(before), byName(now)
	for _, from := range before {
		isUnread := from.Kind == conftext.ListLine && f.lines[f.local(from.Kind, from.File)] == nil
		if present[from.Name] == nil && !from.Own && !isUnread { // a node may have another use for such a file
			changes = append(changes, Change{Name: from.Name, From: &from})
		}
	}
	places := placesOf(before, now)
	for _, to := range now {
		c := places[to.Name]
		c.Name, c.From, c.To = to.Name, earlier[to.Name], &to
		if to.Own || c.From != nil && (c.From.Own || c.From.Value == to.Value && !c.Placed) {
			continue
		}
		c.Via = f.inclusionsOf(to)
		changes = append(changes, c)
	}

	// A new rule may name a new @file.
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(listsFirst(a), listsFirst(b)) })
	return changes
}

func listsFirst(c Change) int {
	if c.Kind == conftext.ListLine {
		return 0
	}
	return 1
}

func byName(items []Item) map[Name]*Item {
	found := map[Name]*Item{}
	for n := range items {
		found[items[n].Name] = &items[n]
	}
	return found
}

// inclusionsOf returns the directives that lead to an item's file, with portable names.
func (f *files) inclusionsOf(i Item) (via []conftext.Inclusion) {
	one, isIncluded := f.loaded.Inclusions[f.local(i.Kind, i.File)]
	for isIncluded && i.Kind != conftext.ListLine {
		via = slices.Insert(via, 0, conftext.Inclusion{
			Caller: f.portable(i.Kind, one.Caller), File: f.portable(i.Kind, one.File), Directive: one.Directive,
		})
		one, isIncluded = f.loaded.Inclusions[one.Caller]
	}
	return via
}

// sharedRules returns the rules that other nodes are expected to have, too.
func sharedRules(items []Item) []Item {
	return slices.DeleteFunc(slices.Clone(items), func(i Item) bool {
		return i.Kind != conftext.RuleLine || i.Own && !strings.HasPrefix(i.Key, managedPrefix)
	})
}

// placesOf returns the neighbors of each rule that is new or has moved.
func placesOf(before, now []Item) map[Name]Change {
	rules := sharedRules(now)
	stays, places := unmoved(sharedRules(before), rules), map[Name]Change{}
	above := ""
	for n, rule := range slices.Backward(rules) {
		if stays[rule.Key] {
			above = rule.Key
			continue
		}
		c := Change{Placed: true, Above: above}
		if n > 0 {
			c.Below = rules[n-1].Key
		}
		places[rule.Name] = c
	}
	return places
}

// unmoved returns the keys of the most rules that are in the same order in both lists.
func unmoved(before, now []Item) map[string]bool {
	was := map[string]int{}
	for n, rule := range before {
		was[rule.Key] = n
	}
	type run struct {
		key     string
		earlier *run
	}
	var ends []*run // of the run of each length that ends first in before
	for _, rule := range now {
		at, isOld := was[rule.Key]
		if !isOld {
			continue
		}
		length := sort.Search(len(ends), func(n int) bool { return was[ends[n].key] > at })
		longer := &run{key: rule.Key}
		if length > 0 {
			longer.earlier = ends[length-1]
		}
		ends = slices.Replace(ends, length, min(length+1, len(ends)), longer)
	}
	stays := map[string]bool{}
	if len(ends) > 0 {
		for r := ends[len(ends)-1]; r != nil; r = r.earlier {
			stays[r.key] = true
		}
	}
	return stays
}
