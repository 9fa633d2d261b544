package site

import (
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
)

const expectedSiteHosts = "the other site's virtual IP, or its nodes"

// refusesOwnHosts refuses each host that is known to be of this cluster, by its address or by the server that answers
// there, and reports whether there is one. --force does not override that, since a cluster that follows itself has no
// primary.
func (p *sitePlanner) refusesOwnHosts() (refused bool) {
	for _, host := range survey.SiteHosts(p.plan.Address) {
		n := slices.IndexFunc(p.facts.hosts, func(a survey.SiteAnswer) bool {
			return a.Host == host && errors.Is(a.Err, survey.ErrOwnServer)
		})
		found := host + " belongs to this cluster"
		switch {
		case p.IsOwnHost(host):
		case n >= 0:
			found = host + ": " + console.FirstLine(p.facts.hosts[n].Err)
		default:
			continue
		}
		p.plan.Checks.Fail("other site", "", found, expectedSiteHosts,
			"correct the address; or run the command at the other site")
		refused = true
	}
	return refused
}

// checkHostsAreOthers refuses a host that may be of this cluster. Without a primary that would be demoted, it only
// warns.
func (p *sitePlanner) checkHostsAreOthers() {
	for _, a := range p.facts.hosts {
		if !a.OK() && p.Resolved.Among(p.facts.furtherAddresses, a.Host) {
			p.failUnlessForced(a.Host+" is an address of one of this cluster's nodes", expectedSiteHosts,
				"correct the address; or --force, if it is forwarded to the other site")
			continue
		}
		why, todo := p.doubtAbout(a)
		switch found := "it is not known whether " + a.Host + " belongs to this cluster: " + why; {
		case why == "":
		case p.Primary == "":
			p.plan.Checks.Warn("other site", "", found, expectedSiteHosts, todo)
		default:
			p.failUnlessForced(found, expectedSiteHosts, todo+"; --force demotes "+p.Primary+" all the same")
		}
	}
}

// doubtAbout returns why a host's server cannot be told from this cluster's instances; empty if it can. An address
// without a server leaves no doubt: a standby site does not run its virtual IP.
func (p *sitePlanner) doubtAbout(a survey.SiteAnswer) (why, todo string) {
	switch {
	case isUnresolved(a):
		return console.FirstLine(a.Err), "correct the name, or give the IP address"
	case a.IsSilent(), a.IsAstray():
		return "", ""
	case !a.OK():
		return console.FirstLine(a.Err),
			"let this node's replication role into the database postgres there, or wait until that server has started"
	}
	role := diagnosis.RoleStandby
	if a.IsPrimary() {
		role = diagnosis.RolePrimary
	}
	var silent []string
	for _, v := range p.Nodes {
		if v.Role == role && p.ReportOf(v.Name) == nil {
			silent = append(silent, v.Name)
		}
	}
	if len(silent) == 0 {
		return "", ""
	}
	return "its server cannot be compared with the instance on " + strings.Join(silent, ", ") +
		", which has not answered", "pgsqlms status"
}
