package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// The codes of a standby site whose lag is not known.
const (
	SiteUnreachable Code = "site-unreachable"
	SiteNoPrimary   Code = "site-without-primary"
)

// SiteRisk is the risk of each diverged node of a standby site: no commit has to wait for the other site.
const SiteRisk rolechanges.Risk = "the other site was promoted without them"

// siteConditions concern a cluster that is the standby of a primary at another site.
var siteConditions = []Condition{
	{Code: "standby-site", Check: "primary", Level: LevelWarning, Blocks: BlocksFailover,
		Meaning: "This cluster follows another site, so no node is promoted",
		Remedy:  "Nothing, unless it is to become [the active site](second-site.md)",
		Find: OfStandbySite(func(_ *Diagnosis, address string) []Case {
			return Report("this cluster is the standby of the site at "+address, "",
				"nothing, unless it is to be the active site: pgsqlms site promote")
		})},
	{Code: "site-change-unfinished", Check: "site", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "`pgsqlms site` is running, or was interrupted",
		Remedy:  "If it was interrupted, run it again",
		Find: func(d *Diagnosis) []Case {
			banned, led := d.FollowedSite(), survey.Parameters(d.Resource).RemotePrimary
			todo := "pgsqlms site follow " + shell.Word(cmp.Or(banned, led)) + ", or pgsqlms site promote"
			if banned == "" && d.Primary != "" {
				todo = "if this is the active site: crm_resource -r " + shell.Word(d.Resource.Name) +
					" --delete-parameter " + metadata.RemotePrimary
			}
			return ReportIf(banned != led,
				fmt.Sprintf("a change of sites is under way, or was interrupted: the constraint names %s, and the "+
					"parameter %s names %s",
					console.OrUnknown(banned, true), metadata.RemotePrimary, console.OrUnknown(led, true)),
				"the same site", "wait if the command still runs; otherwise, "+todo)
		}},
	{Code: SiteNoPrimary, Check: "site", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The other site's address leads to a standby, or to the wrong server",
		Remedy:  "Check the address. If neither site is active, [promote one](second-site.md)",
		Find: OfStandbySite(func(d *Diagnosis, _ string) []Case {
			switch {
			case d.Site.IsPrimary():
				return AsExpected("the other site's primary answers at " + d.Site.Host)
			case d.Site.IsAstray():
				return Report(d.Site.Host+": "+console.FirstLine(d.Site.Err), "the other site's primary",
					"check where that address leads; pgsqlms site follow HOST changes it")
			}
			return ReportIf(d.Site.Host != "" && d.Site.OK(),
				"the server at "+d.Site.Host+" is a standby, so the lag is not known", "the other site's primary",
				"pgsqlms site promote, at the site that is to be the active one")
		})},
	{Code: SiteUnreachable, Check: "site", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The other site's primary cannot be queried",
		Remedy:  "Check the link, and `pg_hba.conf` there. Promote this site only if that primary is lost or stopped",
		Find:    OfStandbySite(siteUnreachable)},
	{Code: "site-not-followed", Check: "site", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The node streams, but not from the other site's primary",
		Remedy:  "If this persists, read the agent's log there",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(v.hasAnswered() && v.State == StateStreaming && d.isUnknownToSite(v.Name),
				"it streams from "+v.Upstream+", and the primary at "+d.Site.Host+" has no connection from it",
				"a standby of the other site",
				"pgsqlms status again, since the servers were asked one after the other; if it stays, read the "+
					"agent's log on "+v.Name)
		}},
	{Code: "site-behind", Check: "site", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The node has WAL that the other site's primary lacks",
		Remedy: "Make sure that the server at the other site is really its current primary. Save the rows that " +
			"only this node has, and then run `pgsqlms rejoin`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			if !d.IsPastSite(v.Name) {
				return nil
			}
			return Report(
				fmt.Sprintf("it has WAL that the primary at %s lacks, which has written up to %s on timeline %s",
					d.Site.Host, d.Site.Report.End.LSN, d.Site.Report.End.Timeline),
				"a primary with this node's history",
				"make sure that this is the other site's current primary; then pgsqlms rejoin, on "+v.Name)
		}},
	{Code: "site-confirms-commits", Check: "site", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "The other site counts this node as a synchronous standby",
		Remedy:  "Give the sites different node names, and list only a site's own nodes as synchronous",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return ReportIf(d.Site.IsPrimary() && slices.Contains([]string{"sync", "quorum", "potential"}, v.Sync),
				"the other site's primary counts it as a synchronous standby: a failover there may lose the commits "+
					"that it has acknowledged, or wait for it",
				"an asynchronous standby", "give the nodes of the two sites different names, and list only that "+
					"site's own nodes in its synchronous_standby_names")
		}},
}

// OfStandbySite wraps a check so that it runs only at a standby site. It gets the other site's address.
func OfStandbySite(look func(*Diagnosis, string) []Case) func(*Diagnosis) []Case {
	return func(d *Diagnosis) []Case {
		if !d.IsStandbySite() {
			return nil
		}
		return look(d, d.FollowedSite())
	}
}

// IsStandbySite reports whether the cluster is declared the standby of another site, and has no primary of its own any
// more.
func (d *Diagnosis) IsStandbySite() bool { return d.Primary == "" && d.FollowedSite() != "" }

// IsPastSite reports whether a node is ahead of the other site's primary. The agent does not stop it as diverged if it
// is on a later timeline, because that primary may have outlived its fencing. Without a WAL receiver a standby may
// report an earlier timeline than it is on.
func (d *Diagnosis) IsPastSite(node string) bool {
	r := d.ReportOf(node)
	if r == nil || !d.IsStandbySite() || !d.Site.IsPrimary() {
		return false
	}
	return r.End.Timeline > d.Site.Report.End.Timeline || d.isUnknownToSite(node) && r.End.LSN > d.Site.Report.End.LSN
}

// isUnknownToSite reports whether a node is known to have no connection to the other site's primary, nor to another
// node.
func (d *Diagnosis) isUnknownToSite(node string) bool {
	row, _ := d.replicationOf(node)
	upstream := d.Topology.Node(node).Upstream
	return row == nil && d.Site.IsPrimary() && d.Site.Report.UnprivilegedRole == "" &&
		(upstream == "" || d.ReportOf(upstream) != nil)
}

// siteUnreachable reports another site that has not answered. While WAL still arrives, only the lag is unknown.
func siteUnreachable(d *Diagnosis, address string) []Case {
	if d.Site.Host != "" && d.Site.OK() || d.Site.IsAstray() {
		return nil
	}
	why := console.FirstLine(cmp.Or(d.Site.Err, survey.ErrNotAsked))
	if !anyNodeAnswered(d) {
		found := Report("the lag behind the other site's primary at "+address+" cannot be determined from here: "+why,
			"", "pgsqlms status, on a node where PostgreSQL runs")
		found[0].Level, found[0].NotAsked = LevelUnknown, true
		return found
	}
	if len(d.StreamingFromOutside()) == 0 {
		return Report("the other site's primary at "+address+" does not answer, and no WAL arrives: "+why, "a primary",
			"repair the link; only if that primary is lost or stopped: pgsqlms site promote")
	}
	found := Report("the lag behind the other site's primary at "+address+" cannot be told: "+why, "an answer",
		"check the link; pg_hba.conf there must let this node's replication role into the database postgres, too")
	found[0].Level = LevelUnknown
	return found
}

func anyNodeAnswered(d *Diagnosis) bool {
	return slices.ContainsFunc(d.Nodes, func(v Node) bool { return v.report != nil })
}

// StreamingFromOutside returns the standbys that stream from no node of the cluster.
func (d *Diagnosis) StreamingFromOutside() (nodes []string) {
	for _, v := range d.Nodes {
		if v.report != nil && (v.State == StateStreaming || v.State == StateCatchingUp) && d.NodeAt(v.Upstream) == "" {
			nodes = append(nodes, v.Name)
		}
	}
	return nodes
}

// lacksPrimary reports whether the standbys are known to have no primary to stream from, here or at another site.
func lacksPrimary(d *Diagnosis) bool { return d.Live() && d.Primary == "" && !d.Site.IsPrimary() }

// noPrimaryToDo returns the remedy for a cluster without a primary, which may follow another site without being
// declared so.
func noPrimaryToDo(d *Diagnosis) string {
	if d.TargetRole() != "" {
		return enableToDo(d, d.Resource.UnsetCommand("target-role"))
	}
	if d.reachesOtherPrimary() {
		return "a primary answers where primary_conninfo leads; if it is another site's: pgsqlms site follow " +
			shell.Word(d.OutsideHost())
	}
	return "pgsqlms explain; if an election waits, bring back the nodes that it names, or see pgsqlms failover"
}

// reachesOtherPrimary reports whether a primary answers where primary_conninfo leads, although no node is promoted.
func (d *Diagnosis) reachesOtherPrimary() bool {
	return len(d.State.Promoted(d.Resource.Name)) == 0 && d.ByAddress.OK() && !d.ByAddress.Report.InRecovery
}

// OutsideHost returns the host outside the cluster from which a standby streams or would stream, or else a placeholder.
func (d *Diagnosis) OutsideHost() string {
	for _, node := range d.StreamingFromOutside() {
		if r := d.ReportOf(node).Receiver; r != nil && r.Host != "" {
			return r.Host
		}
	}
	if d.reachesOtherPrimary() && d.Address != "" && !strings.Contains(d.Address, ",") && d.NodeAt(d.Address) == "" {
		return d.Address
	}
	return "HOST"
}
