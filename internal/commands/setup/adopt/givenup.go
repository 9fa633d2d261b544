package adopt

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/text/console"
)

// This file has the warnings by which adopt says what it is about to give up, and chooses what it keeps.

// warnOfOtherSystem warns of data that is no copy of the cluster's database. A stored record may lack the
// system identifier.
func (p *planner) warnOfOtherSystem(context.Context) error {
	record, _ := p.PromotionRecord()
	stored, _ := recordfile.Of(p.Environ, p.Resource).Read()
	known, found := cmp.Or(record.System, stored.System), p.Data.Control.SystemIdentifier
	if known == "" || known == found {
		return nil
	}
	text := fmt.Sprintf(
		"%s has another database than the cluster's: its system identifier is %s, and the cluster's is %s",
		p.Layout.DataDir, found, known)
	p.Checks.Warn("database", "", text, "the cluster's own data, unless pg_upgrade has made this from it",
		"go on only after pg_upgrade, or to replace all databases of the cluster by these")
	p.Checks.Warn("outsiders", "",
		"no standby outside the cluster can follow another database, and neither can a second site", "none",
		"set them up anew afterwards: docs/upgrades.md#major-upgrade-of-postgresql")
	return nil
}

// warnOfLostSlots names the logical slots that the old data directory has, and the new one lacks. pg_upgrade drops
// those of PostgreSQL 16 and older without a word.
func (p *planner) warnOfLostSlots(context.Context) error {
	if p.oldDataDir == p.Layout.DataDir {
		return nil
	}
	var old, kept []string
	err := p.AsUser(func() (err error) {
		if old, err = datadir.LogicalSlots(p.oldDataDir); err == nil {
			kept, err = datadir.LogicalSlots(p.Layout.DataDir)
		}
		return err
	})
	const expected, todo = "none: a subscriber never gets the changes that it has not read", "create each anew " +
		"afterwards, and have its subscriber copy the tables again"
	if lost := slices.DeleteFunc(old, func(name string) bool { return slices.Contains(kept, name) }); err != nil {
		p.Checks.Warn("slots", "", "which logical slots are lost is not known: "+console.FirstLine(err), expected, todo)
	} else if len(lost) > 0 {
		p.Checks.Warn("slots", "", fmt.Sprintf("these logical slots of %s are lost: %q", p.oldDataDir, lost), expected,
			todo)
	}
	return nil
}

// walEnds returns where the WAL of each node ended when the resource was disabled. A node that was stopped before has
// published nothing.
func (p *planner) walEnds(ctx context.Context) map[string]wal.Position {
	// compareWAL names the nodes without an answer
	values, _ := p.Cluster.PrivateOfAll(ctx, nodereport.SelfTestAttribute(p.Resource))
	reports, _ := nodereport.Decode[nodereport.SelfTest](values)
	ends := map[string]wal.Position{}
	for node, report := range reports {
		if end, err := wal.ParsePosition(report.WALEnd); err == nil {
			ends[node] = end
		}
	}
	return ends
}

// compareWAL says which other nodes hold WAL that the data lacks: beyond at, where the data leaves the cluster's
// history, or outside that history, as an old primary does after a forced failover. It notes those
// that must keep their data.
func (p *planner) compareWAL(record election.Record, at wal.Position, ends map[string]wal.Position) {
	const check = "commits"
	var found, unknown, ahead []string
	for _, node := range p.standbys() {
		switch end, known := ends[node]; {
		case election.StatusCodeOf(p.CIB.Status(node, p.Resource)) == election.StatusDiverged, known &&
			!record.History.Contains(end):
			found = append(found, node+" has diverged, and holds WAL that this data lacks")
			p.lastCopies = append(p.lastCopies, node)
		case !known:
			unknown = append(unknown, node)
		case end.LSN > at.LSN:
			found = append(found, node+" holds "+console.Bytes(uint64(end.LSN-at.LSN))+" of WAL that this data lacks")
			ahead = append(ahead, node)
		}
	}
	p.lastCopies = append(p.lastCopies, unknown...)
	p.chooseLastCopy(ahead, ends, record.Node)
	if len(unknown) > 0 {
		found = append(found, "it is not known how much WAL is on "+strings.Join(unknown, ", "))
	}
	if len(found) == 0 {
		p.Checks.Pass(check, "", "no other node holds WAL that this data lacks")
		return
	}
	if record.Node != "" {
		found = append(found, "the last primary was "+record.Node)
	}
	p.Checks.Warn(check, "", strings.Join(found, "; "),
		"that you do not need the commits in that WAL, as after a restore",
		"otherwise run the command on the node with the most WAL; rows can be saved later only from a node that "+
			"keeps its data")
}

// chooseLastCopy notes the node with the most WAL among those that are ahead of the data. Of equal ones it prefers one
// that keeps its data anyway, and then the last primary, which also has the logical slots.
func (p *planner) chooseLastCopy(ahead []string, ends map[string]wal.Position, lastPrimary string) {
	rank := func(node string) int {
		switch {
		case p.keepsAnyway(node):
			return 2
		case node == lastPrimary:
			return 1
		}
		return 0
	}
	if ahead = slices.DeleteFunc(ahead, p.isGivenUp); len(ahead) > 0 {
		p.lastCopies = append(p.lastCopies, slices.MaxFunc(ahead, func(a, b string) int {
			return cmp.Or(cmp.Compare(ends[a].LSN, ends[b].LSN), rank(a)-rank(b))
		}))
	}
}

// keepUnloggedRows notes the last primary if the data has unlogged tables, whose rows are in no WAL.
func (p *planner) keepUnloggedRows(ctx context.Context, lastPrimary string) {
	if exist, err := unlogged.Exist(ctx, p.DB); exist || err != nil {
		p.lastCopies = append(p.lastCopies, lastPrimary)
	}
}

// isGivenUp reports whether an earlier adopt has ordered a node's rebuild, and so has judged its data.
func (p *planner) isGivenUp(node string) bool { return p.CIB.AwaitsRebuild(p.Primitive.Clone, node) }

// keepsLastCopy reports whether a node keeps its data because no other may have its commits.
func (p *planner) keepsLastCopy(node string) bool {
	return !p.o.DiscardData && slices.Contains(p.lastCopies, node) && !p.isGivenUp(node)
}

// reportLastCopies names the nodes that keep their data although the administrator has not asked for that.
func (p *planner) reportLastCopies() {
	kept := slices.DeleteFunc(p.standbys(), func(node string) bool {
		return !p.keepsLastCopy(node) || p.keepsAnyway(node)
	})
	if len(kept) > 0 {
		p.Checks.Warn("standbys", "", "the old data stays on "+console.And(kept)+
			", and PostgreSQL stays stopped there: that may be the last copy of rows which "+p.Node+" lacks", "",
			"if you do not need those rows, add --discard-data")
	}
}
