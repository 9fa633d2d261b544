package journal

import (
	"net/url"
	"strings"
	"time"

	"pgsqlms/internal/crm"
)

// Adoption is a run of pgsqlms adopt. That command resets the promotion record, so the CIB has a note of its own:
//
//	node=n1 time=2026-11-21T12:00:00Z; node=n2 ...
type Adoption struct {
	Node string    `json:"node"` // whose data has become the cluster's
	Time time.Time `json:"time"`
}

// notedAdoptions is how many of them the CIB keeps.
const notedAdoptions = 5

// Adoptions returns those that the CIB has, the oldest first.
func Adoptions(cib crm.CIB, resource string) []Adoption {
	all := []Adoption{}
	for note := range strings.SplitSeq(cib.Properties[crm.AdoptionsProperty(resource)], ";") {
		fields, _ := noteFields(note)
		if at, err := time.Parse(time.RFC3339, fields.Get("time")); err == nil {
			all = append(all, Adoption{Node: fields.Get("node"), Time: at})
		}
	}
	return all
}

// AdoptionNotes returns the value of the property for the latest of these.
func AdoptionNotes(all []Adoption) string {
	var notes []string
	for _, a := range all[max(0, len(all)-notedAdoptions):] {
		notes = append(notes, "node="+url.QueryEscape(a.Node)+" time="+a.Time.UTC().Format(time.RFC3339))
	}
	return strings.Join(notes, "; ")
}
