package crm

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
)

// TieBreakerByFile returns the node whose half would keep the quorum under auto_tie_breaker, or "" if corosync.conf
// does not tell. Corosync chooses among the present members, so the next node takes over while one is offline
// (check_auto_tie_breaker in votequorum.c).
func TieBreakerByFile(path string, s State) string {
	text, _ := os.ReadFile(path)
	var members []ListedNode
	for _, n := range s.Nodes {
		if n.Remote || !n.Online && !n.Pending {
			continue
		}
		listed, _ := FindListedNode(string(text), n.Name)
		if members = append(members, listed); listed.ID == 0 {
			return ""
		}
	}
	slices.SortFunc(members, func(a, b ListedNode) int { return cmp.Compare(a.ID, b.ID) })
	choice := cmp.Or(optionIn(string(text), "auto_tie_breaker_node"), "lowest")
	if choice == "highest" {
		slices.Reverse(members)
	}
	for id := range strings.FieldsSeq(choice) {
		for _, n := range members {
			if id == "lowest" || id == "highest" || id == strconv.Itoa(n.ID) {
				return n.Name
			}
		}
	}
	return ""
}

// optionIn returns the value of an option in the text of a corosync.conf, or "" if it is not set.
func optionIn(text, option string) (found string) {
	for line := range strings.Lines(text) {
		if name, value, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == option {
			found = strings.TrimSpace(value)
		}
	}
	return found
}
