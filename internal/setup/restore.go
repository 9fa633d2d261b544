package setup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/election"
	"pgsqlms/internal/libpq"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/secret"
)

// A file without its block was overwritten, or the administrator has moved the block's lines elsewhere. Only what was not moved is restored.

// lostSettings returns the lines for a postgresql.conf without the block: those of the copy, and the needed ones that it lacks.
func (p *planner) lostSettings(ctx context.Context, copied blockCopy) ([]string, error) {
	text, _ := p.read(edit{path: p.layout.ConfigFile})
	if found, err := conftext.Cluster.Find(text); err != nil || len(found.Lines) > 0 {
		return nil, nil //nolint:nilerr // the edit of that file reports its errors
	}
	if !p.hasClustersData(ctx) {
		p.refuse(checkData, p.layout.ConfigFile+" lacks the block \""+string(conftext.Cluster)+"\", and "+p.layout.DataDir+" is not known to have the cluster's data",
			"the instance that has joined", "mount or restore the data; after a reinstallation: pgsqlms join, while another node is the primary")
		return nil, nil
	}
	last := copied.Settings
	needed, err := p.neededSettings(ctx, copied.DataDir != "")
	outside, loadErr := conftext.Load(p.disk(), conftext.Roots{Config: p.layout.ConfigFile})
	if err := errors.Join(err, loadErr); err != nil {
		return nil, err
	}
	lines := conftext.Merge(last, slices.DeleteFunc(needed, func(s conftext.Setting) bool { return valueIn(last, s.Name) != "" }))
	if p.replaces(outside.Settings[conninfoSetting].Value, valueIn(last, conninfoSetting)) {
		return slices.DeleteFunc(lines, func(line string) bool {
			name, _ := conftext.Split(line)
			_, isSet := outside.Settings[name]
			return isSet || name == ""
		}), nil
	}
	return conftext.Merge(lines, p.tightenedSince(ctx, lines)), nil
}

// hasClustersData reports whether the instance is the cluster's, and not a new one in its place, which lacks the block too. If the
// promotion record does not tell, the timeline does: Pacemaker has promoted the cluster's data at least once.
func (p *planner) hasClustersData(ctx context.Context) bool {
	control, err := p.db.Control(ctx)
	record, _ := election.ParseRecord(p.cib.Record(p.Resource))
	if record.System == "" {
		return err == nil && control.LatestTimeline() > 1
	}
	return err == nil && control.SystemIdentifier == record.System
}

// neededSettings returns what a first run would write for the existing resource. Beside a copy, that is only what replication
// requires: the administrator may have deleted the other lines.
func (p *planner) neededSettings(ctx context.Context, hasCopy bool) ([]conftext.Setting, error) {
	have, err := p.currentValues(ctx)
	control, controlErr := p.db.Control(ctx)
	n, needsErr := p.needs(p.resource.Params, control.Checksums)
	address := ""
	if followers := p.cib.MandatoryFollowers(p.resource); len(followers) > 0 {
		address = cmp.Or(p.cib.Addresses(followers)...)
	}
	missing := missingSettings
	if hasCopy {
		missing, n.again = requiredSettings, true
	}
	return append(missing(have, n), p.conninfo(address, pg.Conninfo{})), errors.Join(err, controlErr, needsErr)
}

// replaces reports whether a primary_conninfo is meant for this node in this cluster. earlier is the block's, if that is known.
func (p *planner) replaces(text, earlier string) bool {
	own, _ := libpq.Parse(text)
	last, _ := libpq.Parse(earlier)
	return own["service"] != "" || own["application_name"] == p.Node && (earlier == "" || own["user"] == last["user"])
}

// tightenedSince returns the settings for access that the administrator has changed in the block since it had these lines. A server
// knows them until it reads the overwritten file.
func (p *planner) tightenedSince(ctx context.Context, lines []string) (changed []conftext.Setting) {
	var running map[string]string
	_ = p.withConn(ctx, func(conn *query.Conn) (err error) { // warnOfLoss says that such changes may be missing
		running, err = conn.SettingsOfMainFile(ctx)
		return err
	})
	if !p.replaces(running[conninfoSetting], valueIn(lines, conninfoSetting)) {
		return nil
	}
	for _, name := range []string{"listen_addresses", conninfoSetting} {
		if value, last := running[name], valueIn(lines, name); value != "" && last != "" && value != last {
			changed = append(changed, conftext.Setting{Name: name, Value: value})
		}
	}
	return changed
}

// restoreEdit returns the edit that gives postgresql.conf a block with these lines.
func (p *planner) restoreEdit(lines []string) edit {
	var names, shown []string
	for _, line := range lines {
		name, value := conftext.Split(line)
		hidden := settings.Shown(name, value)
		if name == conninfoSetting {
			hidden = secret.Hide(value)
		}
		if name != "" {
			names, shown = append(names, name), append(shown, conftext.Setting{Name: name, Value: hidden}.Line())
		}
	}
	path := p.layout.ConfigFile
	return edit{
		text: "restore " + strings.Join(names, ", "), path: path, mode: 0o600, shown: showBlock(path, conftext.Cluster, conftext.Bottom, shown),
		change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			return found.Replace(lines, conftext.Bottom), err
		},
	}
}

// lostRules returns the blocks to restore in a pg_hba.conf that lacks the block for the nodes. If only that for the clients is missing,
// the administrator has deleted it.
func (h hbaEditor) lostRules(text string, last rulesCopy) map[conftext.Block][]string {
	found, err := conftext.Cluster.Find(text)
	outside, loadErr := h.rulesOutsideBlocks()
	if errors.Join(err, loadErr) != nil || found.Exists { // the edit and checkRuleOrder report these errors
		return nil
	}
	var added hbaFile
	appeared := without(outside, last.OtherRules)
	for _, e := range appeared {
		added.above = append(added.above, e.Rule)
	}
	lost := map[conftext.Block][]string{}
	moved := func(e conftext.Entry) bool { return h.decidesOnNodes(e.Rule, outside) }
	switch known := len(last.Nodes) > 0; {
	case slices.ContainsFunc(appeared, moved), !known && slices.ContainsFunc(outside, moved):
	case !known && slices.ContainsFunc(outside, func(e conftext.Entry) bool { return isForNodes(e.Rule) && !isLoopback(e.Rule) }):
		h.warn(checkAccess, h.layout.HBAFile+" has its own rules for replication, and neither the block \""+string(conftext.Cluster)+"\" nor a copy of it",
			"rules that admit "+query.ReplicationRole+" from the other nodes, to replication and to the database postgres", "add the missing rules, and reload PostgreSQL")
	default:
		lost[conftext.Cluster] = last.Nodes
		h.warnOfLoss(h.layout.HBAFile, last.Nodes)
	}
	for _, r := range conftext.Rules(strings.Join(last.Clients, "\n")) {
		network, known := r.Network()
		if line, decided := decidedOutside(added, network); known && r.Allows() && decided {
			h.warnOfWithheld(withheld{network.String(), line})
		} else {
			lost[conftext.Clients] = append(lost[conftext.Clients], r.Line())
		}
	}
	return lost
}

// decidesOnNodes reports whether a rule for another node's replication takes the block's place. It does if it names the role, or
// rejects a group. Any other may be a template's, and counts only if the file also admits the role to the database postgres.
func (h hbaEditor) decidesOnNodes(r conftext.Rule, all []conftext.Entry) bool {
	return isForNodes(r) && slices.ContainsFunc(h.others, func(node string) bool {
		return h.matches(r, node) && (namesOwnRole(r) || r.Rejects() && r.Users != "all" || r.Allows() && h.mayQuery(all, node, r.Users))
	})
}

func namesOwnRole(r conftext.Rule) bool {
	return slices.Contains(strings.Split(strings.ReplaceAll(r.Users, `"`, ""), ","), query.ReplicationRole)
}

// mayQuery reports whether a rule admits the role from a node to the database postgres. users is a field that stands for the role.
func (h hbaEditor) mayQuery(rules []conftext.Entry, node, users string) bool {
	return slices.ContainsFunc(rules, func(e conftext.Entry) bool {
		return e.Allows() && e.MayOpen(conninfo.Database) && (e.Users == "all" || e.Users == users || namesOwnRole(e.Rule)) && h.matches(e.Rule, node)
	})
}

// warnOfLoss says that a file has lost its block, and what comes back. last is the copy of that block.
func (b *builder) warnOfLoss(path string, last []string) {
	found, todo := "it is restored as the last init or join has left it", "repeat any later change of yours"
	if len(last) == 0 {
		found, todo = "this node has no copy of it", "repeat any change of yours, and any --clients"
	}
	b.warn("files", path+" lacks the block \""+string(conftext.Cluster)+"\"; "+found, "that your configuration tool keeps the block", todo)
}
