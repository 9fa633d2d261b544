package status

import (
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// followedSite is the site whose standby a cluster is.
type followedSite struct {
	Address string `json:"address"`
	LSN     string `json:"lsn,omitempty"` // how far the other site's primary has written
	// WAL that the other site's primary has, and that no node of this site has
	LagBytes *uint64 `json:"lag_bytes"`
}

// followedSiteOf returns nil unless the cluster is a standby site.
func followedSiteOf(d *diagnosis.Diagnosis) *followedSite {
	if !d.IsStandbySite() {
		return nil
	}
	site := &followedSite{Address: d.FollowedSite()}
	if d.Site.IsPrimary() {
		site.LSN = d.Site.Report.End.LSN.String()
	}
	for _, n := range d.Nodes {
		if n.LagBytes != nil && (site.LagBytes == nil || *n.LagBytes < *site.LagBytes) {
			site.LagBytes = n.LagBytes
		}
	}
	return site
}

func (s *followedSite) text() string {
	lag := "not known"
	if s.LagBytes != nil {
		lag = console.Bytes(*s.LagBytes)
	}
	return "standby of the site at " + s.Address + ", lag " + lag
}
