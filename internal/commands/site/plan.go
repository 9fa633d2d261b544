package site

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// sitePlan says how the cluster changes its role among the sites, and whether the checks allow it.
type sitePlan struct {
	Address string `json:"other_site,omitempty"`
	From    string `json:"from,omitempty"` // the primary that is demoted
	// the node that is expected to be promoted; the election may choose another
	Target  string             `json:"target,omitempty"`
	Checks  diagnosis.Findings `json:"checks"`
	Refused bool               `json:"refused"`
	Done    bool               `json:"nothing_to_do"`
	Lost    []string           `json:"may_be_lost"`
	Steps   []string           `json:"steps"`

	// the unlogged tables and sequences, which are empty at the site that becomes active
	Unlogged *diagnosis.Unlogged `json:"emptied_unlogged,omitempty"`

	loss    string // what needs consent of its own; empty for nothing
	passing string // the refusal that probably ends without a person, if there is one
}

// staysHere is the one entry of Lost that the command itself does not lose.
const staysHere = "both sites have a primary: what only this one has committed stays here until pgsqlms rejoin " +
	"removes it"

// since returns why the confirmation of an earlier plan does not cover this one; empty if it does.
func (p sitePlan) since(agreed sitePlan) string {
	switch {
	case p.Address != agreed.Address || p.From != agreed.From || p.Done:
		return "since you were asked, the state of the sites has changed; run it again"
	case len(p.Lost) > len(agreed.Lost):
		return "since you were asked, more may be lost: " + strings.Join(p.Lost, "; ") +
			"; run it again, with --query-timeout 10s if a node is slow"
	}
	return ""
}

// siteFacts are what the plan is made of. The survey's Site is the answer of the site in question.
type siteFacts struct {
	survey.Survey
	following map[string]maybe.Result[Following]
	shutdown  wal.LSN // see askShutdown; only with --lsn

	// Of site follow.
	hosts            []survey.SiteAnswer // of each host of the address
	furtherAddresses []string            // see furtherAddresses
}

type sitePlanner struct {
	*diagnosis.Diagnosis
	facts siteFacts
	o     siteOptions
	plan  sitePlan
}

// planSite makes the plan from the facts.
func planSite(f siteFacts, o siteOptions) sitePlan {
	p := sitePlanner{Diagnosis: diagnosis.Of(f.Survey), facts: f, o: o}
	p.plan = sitePlan{
		Address: siteInQuestion(&f.Survey, o), Checks: diagnosis.Findings{}, Lost: []string{}, Steps: []string{},
	}
	p.refuseFor(procedure.IsBlocker)
	switch {
	case len(p.plan.Checks) > 0:
	case o.address != "":
		p.planFollow()
	default:
		p.planPromote()
	}
	if p.plan.Refused = p.plan.Checks.HasError(); p.plan.Refused {
		p.plan.Done, p.plan.Steps = false, []string{}
	}
	p.findLoss()
	return p.plan
}

// findLoss adds the logical slots and the unlogged relations to what may be lost, if the plan demotes or promotes a
// node.
func (p *sitePlanner) findLoss() {
	if len(p.plan.Steps) == 0 || p.plan.From == "" && p.plan.Target == "" {
		return
	}
	losses := slices.DeleteFunc(slices.Clone(p.plan.Lost), func(text string) bool { return text == staysHere })
	slots := p.SlotLossBy(p.plan.From, p.plan.Address) // the other site has not said whether it has copies
	if slots != "" {
		p.mayLose("%s", slots)
	}
	p.plan.Unlogged = diagnosis.UnloggedOf(p.facts.Unlogged)
	for _, f := range p.plan.Unlogged.Findings("the change of sites empties") {
		p.mayLose("%s", f.Found)
	}
	p.plan.loss = diagnosis.JoinLosses(append(losses, slots, p.plan.Unlogged.Loss())...)
}

// siteInQuestion returns the address of the site that is to be followed, or is followed now; empty if there is none.
func siteInQuestion(f *survey.Survey, o siteOptions) string {
	return cmp.Or(o.address, f.FollowedSite(), survey.Parameters(f.Resource).RemotePrimary)
}

// failUnlessForced adds an error about the other site, or with --force a warning.
func (p *sitePlanner) failUnlessForced(found, expected, todo string) {
	if p.o.force {
		p.plan.Checks.Warn("other site", "", found, expected, "")
		return
	}
	p.plan.Checks.Fail("other site", "", found, expected, todo)
}

func (p *sitePlanner) refuseFor(is func(diagnosis.Case) bool) {
	procedure.RefuseFor(&p.plan.Checks, "cluster", p.Select(is))
}

func (p *sitePlanner) step(format string, args ...any) {
	p.plan.Steps = append(p.plan.Steps, fmt.Sprintf(format, args...))
}

func (p *sitePlanner) mayLose(format string, args ...any) {
	p.plan.Lost = append(p.plan.Lost, fmt.Sprintf(format, args...))
}

// planFollow plans to make this cluster a standby site.
func (p *sitePlanner) planFollow() {
	address := p.plan.Address
	if p.refusesOwnHosts() {
		return
	}
	p.plan.From = p.Primary
	if p.plan.Done = p.IsStandbySite() && p.FollowedSite() == address &&
		survey.Parameters(p.Resource).RemotePrimary == address; p.plan.Done {
		return
	}
	p.refuseFor(func(one diagnosis.Case) bool {
		return p.Primary != "" && one.About == p.Primary && diagnosis.OfManagement.Has(one)
	})
	p.checkHostsAreOthers()
	p.checkSiteToFollow()
	p.checkConninfos()
	p.step("constraint %s bans all nodes from the promoted role, until pgsqlms site promote",
		crm.SiteBanID(p.Resource.Clone))
	if p.Primary != "" {
		p.step("%s is demoted, and sends its last WAL to the standbys that are connected: no client can write here "+
			"any more", p.Primary)
	}
	p.step("the promotion record and the promotion scores are deleted")
	p.step("the parameter %s has all nodes stream from %s; no data is changed", metadata.RemotePrimary, address)
}

// checkSiteToFollow checks that the other site has this cluster's data, and that it has a primary or can get one
// without a loss.
func (p *sitePlanner) checkSiteToFollow() {
	site := p.Site
	switch {
	case errors.Is(site.Err, survey.ErrOtherCluster):
		p.failUnlessForced(site.Host+": "+console.FirstLine(site.Err), "a copy of this cluster's data",
			"correct the address; or --force, and then replace the data on each node here")
	case site.IsPrimary():
		p.plan.Checks.Pass("other site", "",
			fmt.Sprintf("a primary answers at %s, on timeline %s", site.Host, site.Report.End.Timeline))
		p.checkSiteList()
		if p.Primary != "" {
			p.mayLose(staysHere)
		}
	case p.Primary == "":
		p.plan.Checks.Warn("other site", "", siteText(site), "a primary", "")
	default:
		p.checkHandover()
	}
}

// checkSiteList checks that no node would confirm the other site's commits. An election there would not ask for its
// vote, or take that of its own node of the same name.
func (p *sitePlanner) checkSiteList() {
	list := p.Site.Report.SynchronousStandbyNames
	// a primary does not run with a list that cannot be parsed
	rule, _ := election.RuleFor(list, "", p.CIB.NodeNames, nil)
	if listed := slices.DeleteFunc(rule.Of, func(name string) bool {
		return !slices.Contains(p.CIB.NodeNames, name)
	}); len(listed) > 0 {
		p.failUnlessForced(fmt.Sprintf("its synchronous_standby_names, %s, matches %s: a failover there could lose "+
			"the commits that this site acknowledges",
			list, strings.Join(listed, ", ")), "no node of this cluster",
			"give the nodes of the two sites different names, and list only that site's own there")
	}
}

// checkHandover checks a planned change of sites: a standby outside the cluster must stream, so that it gets the
// primary's last WAL.
func (p *sitePlanner) checkHandover() {
	if outside := p.outsideStandbysOf(p.Primary); len(outside) > 0 {
		p.plan.Checks.Pass("other site", "", "it has no primary yet; these standbys outside the cluster stream from "+
			p.Primary+": "+strings.Join(outside, ", "))
		return
	}
	p.failUnlessForced(siteText(p.Site)+", and no standby outside the cluster is known to stream from "+p.Primary,
		"a site that streams from this one, or has a primary",
		p.RemedyOnPrimary("pgsqlms status, at the other site; --force demotes "+p.Primary+" all the same"))
	p.mayLose("the commits that the other site has not received when it is promoted")
}

// outsideStandbysOf returns the standbys outside the cluster that stream from a node.
func (p *sitePlanner) outsideStandbysOf(node string) (names []string) {
	report := p.ReportOf(node)
	if report == nil {
		return nil
	}
	for _, row := range report.Standbys {
		isNode := slices.ContainsFunc(p.CIB.NodeNames, func(node string) bool {
			return strings.EqualFold(node, row.ApplicationName)
		})
		if !isNode && row.State == "streaming" && row.Replay != nil && !row.Logical { // a WAL archiver replays nothing
			names = append(names, row.ApplicationName)
		}
	}
	return names
}

const ownConninfoToDo = "set host in primary_conninfo to this cluster's own virtual IP or nodes, and reload"

// checkConninfos checks that each node's primary_conninfo leads to this cluster's own primary, and that the agent can
// lead it to the other site. One that names the other site needs no agent for that, and has to be changed by hand
// before a promotion.
func (p *sitePlanner) checkConninfos() {
	const check = "primary_conninfo"
	for _, node := range p.NodeNames() {
		switch f, err := p.facts.following[node].Get(); {
		case err != nil:
		case f.NamesSite:
			p.plan.Checks.Warn(check, node, "it names the other site, so no promotion here can be finished",
				"this cluster's own address", ownConninfoToDo)
		case p.o.address == "":
		case f.Obstacle != nil:
			p.plan.Checks.Fail(check, node, console.FirstLine(f.Obstacle), "",
				"correct primary_conninfo on "+node+", and reload")
		case datadir.Major(p.ReportOf(node).Version) < pg.ReloadsConninfoMajor:
			p.plan.Checks.Fail(check, node, "PostgreSQL "+p.ReportOf(node).Version,
				"13 or newer, where a reload changes primary_conninfo", "upgrade PostgreSQL")
		}
	}
}

// siteText describes the answer of another site.
func siteText(a survey.SiteAnswer) string {
	switch {
	case a.IsPrimary():
		return "a primary answers at " + a.Host
	case a.OK():
		return "a standby answers at " + a.Host
	}
	return "no primary answers: " + console.FirstLine(a.Err)
}

// planPromote plans to make this standby site the active one.
func (p *sitePlanner) planPromote() {
	if p.plan.Address == "" {
		if p.plan.Done = p.Primary != ""; !p.plan.Done {
			p.plan.Checks.Fail("cluster", "", "this cluster is no standby site, and has no primary", "a standby site",
				"pgsqlms explain; if the cluster has followed another site, declare that first: pgsqlms site follow "+
					shell.Word(p.OutsideHost()))
		}
		return
	}
	if p.Primary != "" {
		p.plan.Checks.Fail("cluster", p.Primary, "it is still the primary", "a standby site", "pgsqlms status")
		return
	}
	p.refuseFor(func(one diagnosis.Case) bool { return one.Code == "target-role" || one.Code == "all-stopped" })
	p.checkSiteIsDown()
	p.checkConninfos()
	p.chooseTarget()
	p.step("the parameter %s is removed: each node goes by its own primary_conninfo again", metadata.RemotePrimary)
	p.step("%s gets a promotion score, and constraint %s is removed", p.plan.Target, crm.SiteBanID(p.Resource.Clone))
	p.step("the nodes vote, and one is promoted; the command waits until the others stream from it")
}

// ownAddress returns how the other site reaches this one: by its virtual IP, or else by its nodes.
func (p *sitePlanner) ownAddress() string {
	if addresses := p.CIB.Addresses(p.CIB.MandatoryFollowers(p.Resource)); len(addresses) > 0 {
		return addresses[0]
	}
	return strings.Join(p.CIB.DatabaseNodes(p.Resource.Name), ",")
}

// checkSiteIsDown refuses a promotion while the other site may have a primary that can be reached.
func (p *sitePlanner) checkSiteIsDown() {
	const expected = "no primary there"
	todo := "at the other site: pgsqlms site follow " + shell.Word(p.ownAddress()) + "; or stop its primary. With " +
		"--force both sites take writes"
	site, streaming := p.Site, slices.DeleteFunc(p.StreamingFromOutside(), p.endsAtDemotion)
	switch {
	case site.IsPrimary():
		p.failUnlessForced(siteText(site), expected, todo)
	case site.OK() && (p.streamsFromElsewhere(site.Report.Receiver) || site.Report.UnprivilegedRole != ""):
		p.failUnlessForced(siteText(site)+", which may stream from a primary", expected, todo)
	case site.OK():
		p.plan.Checks.Pass("other site", "", siteText(site))
	case !site.IsSilent():
		p.failUnlessForced("it is not known whether "+site.Host+" is a primary: "+console.FirstLine(site.Err),
			expected, todo)
	case len(streaming) > 0:
		p.failUnlessForced("it does not answer this command, but is still connected to "+strings.Join(streaming, ", "),
			expected,
			todo)
		if !p.o.force {
			p.plan.passing = "if the other site was lost just now, its connections end within half a minute"
		}
	case p.o.lsn == 0:
		p.plan.Checks.Warn("other site", "", siteText(site)+"; if only the link is broken, both sites will take writes",
			"",
			"make sure that its primary is stopped, and that no client reaches it")
	default:
		p.plan.Checks.Pass("other site", "", siteText(site))
	}
}

// endsAtDemotion reports whether a node's WAL ends at --lsn, with the checkpoint of a clean shutdown. Its connection is
// then no sign of a primary, whose promotion would have written more. Such a connection is usual: the node reconnects
// to the demoted primary just before the virtual IP stops, and nothing tells it of that stop.
func (p *sitePlanner) endsAtDemotion(node string) bool {
	return p.o.lsn != 0 && p.facts.shutdown == p.o.lsn && p.ReportOf(node).End.LSN == p.o.lsn
}

// streamsFromElsewhere reports whether a WAL receiver streams, and not from a node of this cluster. The other site may
// know a server of its own by that name, so the node must show a standby from outside.
func (p *sitePlanner) streamsFromElsewhere(r *query.ReceiverReport) bool {
	return r != nil && r.Status == "streaming" && len(p.outsideStandbysOf(p.NodeAt(r.Host))) == 0
}

// chooseTarget chooses the standby with the most WAL that may be the primary, and says what may be lost.
func (p *sitePlanner) chooseTarget() {
	nodes := p.Topology
	var holders []string
	for _, v := range p.Nodes {
		switch {
		case nodes.Node(v.Name).OnlyVotes || v.IsDiverged():
		case p.ReportOf(v.Name) == nil:
			p.mayLose("what only %s has received: its state is %q", v.Name, v.State)
		default:
			holders = append(holders, v.Name)
		}
	}
	slices.SortStableFunc(holders, func(a, b string) int {
		return cmp.Or(cmp.Compare(p.ReportOf(b).End.LSN, p.ReportOf(a).End.LSN),
			cmp.Compare(nodes.Node(b).Priority, nodes.Node(a).Priority))
	})
	n := slices.IndexFunc(holders, func(node string) bool {
		return nodes.Node(node).MayBePrimary() && p.WhyUnfit(node) == ""
	})
	if n < 0 {
		p.plan.Checks.Fail("target", "", "no standby answers that may be promoted", "one", "pgsqlms status")
		return
	}
	p.plan.Target = holders[n]
	if p.o.lsn != 0 { // without a record, the target is promoted even if it cannot fetch what another node has
		p.checkEnd(p.plan.Target)
		return
	}
	p.checkEnd(holders[0])
	if end := p.ReportOf(p.plan.Target).End.LSN; end < p.ReportOf(holders[0]).End.LSN {
		p.mayLose("what %s has received after %s, if %s cannot fetch it from there", holders[0], end, p.plan.Target)
	}
}

// checkEnd compares the end of a node's WAL with what is known of the other site's.
func (p *sitePlanner) checkEnd(node string) {
	end := p.ReportOf(node).End.LSN
	found := fmt.Sprintf("%s has WAL up to %s", node, end)
	if end < p.o.lsn {
		p.plan.Checks.Fail("WAL", "", found, "up to "+p.o.lsn.String(),
			"fetch the rest: pgsqlms site follow NODE, with the other site's last primary; without --lsn it is lost")
		return
	}
	p.plan.Checks.Pass("WAL", "", found)
	last := ""
	if f, err := p.facts.following[node].Get(); err == nil && !f.LastCommit.IsZero() {
		last = fmt.Sprintf("; the last commit that is replayed here is of %s, %s ago", console.Time(f.LastCommit),
			console.Duration(p.Taken.Sub(f.LastCommit).Round(time.Second)))
	}
	switch {
	case p.Site.Host != "" && p.Site.OK() && p.Site.Report.End.LSN > end:
		p.mayLose("what the other site has written after %s, %s by now%s", end,
			console.Bytes(uint64(p.Site.Report.End.LSN-end)), last)
	case p.o.lsn == 0 || p.Site.IsPrimary():
		p.mayLose("what the other site has written after %s%s", end, last)
	default:
		p.plan.Lost = []string{} // the absent nodes cannot have more than was written
	}
}
