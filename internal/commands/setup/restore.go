package setup

import (
	"context"
	"errors"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/blocks"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/secret"
)

// A file without its block was overwritten, or the administrator has moved the block's lines elsewhere. Only what was
// not moved is restored.

// lostSettings returns the lines for a postgresql.conf without the block: those of the copy, and the needed ones that
// it lacks.
func (p *Planner) lostSettings(ctx context.Context, copied blocks.Copy) ([]string, error) {
	text, _ := p.Read(plan.Edit{Path: p.Layout.ConfigFile})
	if found, err := conftext.Cluster.Find(text); err != nil || len(found.Lines) > 0 {
		return nil, nil // the edit of that file reports its errors
	}
	if !p.hasClustersData(ctx) {
		p.Checks.Fail(DataCheck, "", p.Layout.ConfigFile+" lacks the block \""+string(conftext.Cluster)+"\", and "+
			p.Layout.DataDir+" is not known to have the cluster's data",
			"the instance that has joined",
			"mount or restore the data; after a reinstallation: pgsqlms join, while another node is the primary")
		return nil, nil
	}
	last := copied.Settings
	needed, err := p.neededSettings(ctx, copied.DataDir != "")
	outside, loadErr := conftext.Load(p.Disk(), conftext.Roots{Config: p.Layout.ConfigFile})
	if err := errors.Join(err, loadErr); err != nil {
		return nil, err
	}
	lines := conftext.Merge(last, slices.DeleteFunc(needed, func(s conftext.Setting) bool {
		return conftext.ValueIn(last, s.Name) != ""
	}))
	if p.replaces(outside.Settings[ConninfoSetting].Value, conftext.ValueIn(last, ConninfoSetting)) {
		return slices.DeleteFunc(lines, func(line string) bool {
			name, _ := conftext.Split(line)
			_, isSet := outside.Settings[name]
			return isSet || name == ""
		}), nil
	}
	return conftext.Merge(lines, p.tightenedSince(ctx, lines)), nil
}

// hasClustersData reports whether the instance is the cluster's, and not a new one in its place, which lacks the block
// too. If the promotion record does not tell, the timeline does: Pacemaker has promoted the cluster's data at least
// once.
func (p *Planner) hasClustersData(ctx context.Context) bool {
	control, err := p.DB.Control(ctx)
	record, _ := p.PromotionRecord()
	if record.System == "" {
		return err == nil && control.LatestTimeline() > 1
	}
	return err == nil && control.SystemIdentifier == record.System
}

// neededSettings returns what a first run would write for the existing resource. Beside a copy, that is only what
// replication requires: the administrator may have deleted the other lines.
func (p *Planner) neededSettings(ctx context.Context, hasCopy bool) ([]conftext.Setting, error) {
	have, err := p.currentValues(ctx)
	control, controlErr := p.DB.Control(ctx)
	n := p.needs(p.Primitive.Params, control.Checksums)
	missing := missingSettings
	if hasCopy {
		missing = requiredSettings
	}
	needed := append(missing(have, n), p.conninfo("", pg.Conninfo{}))
	if before := remote.ParseListened(have[listenSetting]); err == nil && before.IsOnlyLoopback() {
		listened := conftext.Setting{Name: listenSetting, Value: p.listening(ctx, before, nil).String()}
		needed = slices.Insert(needed, 0, listened)
	}
	return needed, errors.Join(err, controlErr)
}

// replaces reports whether a primary_conninfo is meant for this node in this cluster. earlier is the block's, if that
// is known.
func (p *Planner) replaces(text, earlier string) bool {
	own, _ := libpq.Parse(text)
	last, _ := libpq.Parse(earlier)
	return own["service"] != "" || own["application_name"] == p.Node && (earlier == "" || own["user"] == last["user"])
}

// tightenedSince returns the settings for access that the administrator has changed in the block since it had these
// lines. A server knows them until it reads the overwritten file.
func (p *Planner) tightenedSince(ctx context.Context, lines []string) (changed []conftext.Setting) {
	var running map[string]string
	_ = p.WithConn(ctx, func(conn *query.Conn) (err error) { // WarnOfLoss says that such changes may be missing
		running, err = conn.SettingsOfMainFile(ctx)
		return err
	})
	if !p.replaces(running[ConninfoSetting], conftext.ValueIn(lines, ConninfoSetting)) {
		return nil
	}
	for _, name := range []string{listenSetting, ConninfoSetting} {
		if value, last := running[name], conftext.ValueIn(lines, name); value != "" && last != "" && value != last {
			changed = append(changed, conftext.Setting{Name: name, Value: value})
		}
	}
	return changed
}

// restoreEdit returns the edit that gives postgresql.conf a block with these lines.
func (p *Planner) restoreEdit(lines []string) plan.Edit {
	var names, shown []string
	for _, line := range lines {
		name, value := conftext.Split(line)
		hidden := settings.Shown(name, value)
		if name == ConninfoSetting {
			hidden = secret.Hide(value)
		}
		if name != "" {
			names, shown = append(names, name), append(shown, conftext.Setting{Name: name, Value: hidden}.Line())
		}
	}
	path := p.Layout.ConfigFile
	return plan.Edit{
		Text: "restore " + strings.Join(names, ", "), Path: path, Mode: 0o600,
		Shown: plan.ShowBlock(path, conftext.Cluster, conftext.Bottom, shown),
		Change: func(old string) (string, error) {
			found, err := conftext.Cluster.Find(old)
			return found.Replace(lines, conftext.Bottom), err
		},
	}
}
