package setup

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/crm"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/secret"
)

const checkAccess = "access"

// hbaEditor returns edits of an instance's pg_hba.conf, and adds its findings to the plan.
type hbaEditor struct {
	*builder
	cib       crm.CIB
	primitive crm.Resource // zero until it is created
	others    []string     // the other nodes
	network   network
	ssl       string // the instance's value of that setting
}

// hbaOccasion is what is known of a pg_hba.conf before it is edited.
type hbaOccasion struct {
	text              string // what it holds, or will hold once an earlier step has copied it
	first             bool   // the resource does not exist yet
	primary, primarys string // for a joining node: the primary's node, and its pg_hba.conf

	lost map[conftext.Block][]string // the lines that a missing block gets back
}

// ownHBA returns the occasion for the file that this node has now.
func (h hbaEditor) ownHBA() hbaOccasion {
	text, _ := h.read(edit{path: h.layout.HBAFile}) // the edit of that file reports its errors
	return hbaOccasion{text: text}
}

// accessEdits returns the edits of pg_hba.conf for the nodes, and for the clients if there are any.
func (h hbaEditor) accessEdits(on hbaOccasion, clients []netip.Prefix) []edit {
	admit := func(f hbaFile) (admission, error) { return h.admitNodes(f, on) }
	return append([]edit{h.rulesEdit("let the other nodes replicate", conftext.Cluster, conftext.Top, on, admit)}, h.clientEdits(on, clients)...)
}

func (h hbaEditor) clientEdits(on hbaOccasion, clients []netip.Prefix) []edit {
	if len(clients) == 0 && len(on.lost[conftext.Clients]) == 0 {
		return nil
	}
	admit := func(f hbaFile) (admission, error) {
		if len(clients) == 0 {
			return admission{rules: f.inside}, nil
		}
		return admitClients(f, clients, on.first)
	}
	return []edit{h.rulesEdit("let clients log in", conftext.Clients, conftext.Bottom, on, admit)}
}

// rulesEdit returns the edit of a block, which stays where it is. It adds the findings about what gets no rule.
func (h hbaEditor) rulesEdit(text string, block conftext.Block, place conftext.Place, on hbaOccasion, admit func(hbaFile) (admission, error)) edit {
	path := h.layout.HBAFile
	rewrite := func(old string) (admission, string, error) {
		f, err := splitRules(block, old)
		if lost := on.lost[block]; err == nil && !f.Exists && len(lost) > 0 {
			old = f.Replace(lost, place)
			f, err = splitRules(block, old)
		}
		if err != nil {
			return admission{}, "", err
		}
		before := linesOf(f.inside)
		a, err := admit(f)
		if lines := linesOf(a.rules); !slices.Equal(lines, before) {
			return a, f.Replace(lines, place), err
		}
		return a, old, err
	}
	planned, _, err := rewrite(on.text)
	if errors.Is(err, errRulesDiffer) {
		h.refuse(checkAccess, fmt.Sprintf("%s, block %q: %v", path, block, err), "the same rules for each", "add the rule to that block yourself")
	}
	for _, w := range planned.withheld {
		h.warnOfWithheld(w)
	}
	if len(planned.removed) > 0 {
		text += ", and remove the rules for " + strings.Join(planned.removed, ", ")
	}
	shown := secret.Hide(showBlock(path, block, place, linesOf(planned.rules)))
	return edit{text: text, path: path, mode: 0o600, shown: shown, change: func(old string) (string, error) {
		_, changed, err := rewrite(old)
		return changed, err
	}}
}

func (h hbaEditor) warnOfWithheld(w withheld) {
	because := "the rules were changed by hand"
	if w.because != "" {
		because = fmt.Sprintf("of the line %q", w.because)
	}
	h.warn(checkAccess, h.layout.HBAFile+" gets no rule for "+w.name+", because "+because, "that the existing rules admit all that should connect",
		"if they do not, add the rule yourself, and reload PostgreSQL")
}
