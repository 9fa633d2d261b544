package adopt

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/metadata"
)

// locate finds the instance that the options name, and the parameters that have to change for it.
func (p *planner) locate(ctx context.Context) error {
	old := p.Layout
	p.changed, p.oldDataDir = map[string]string{}, old.DataDir
	if p.o.BinDir != "" {
		p.Layout.BinDir, p.changed[metadata.BinDir] = p.o.BinDir, p.o.BinDir
	}
	if p.o.DataDir != "" {
		if !local.Exists(old.User, filepath.Join(p.o.DataDir, "PG_VERSION")) {
			p.Checks.Fail(setup.DataCheck, "", p.o.DataDir+" has no PG_VERSION", "a data directory",
				"correct --pgdata, or run the command on the node with the new data")
			return nil
		}
		p.ChooseInstance(ctx, old.User, p.o.DataDir, p.o.BinDir)
		l := &p.Layout
		others, err := setup.WithoutConfigFile(old.StartOpts)
		if err != nil {
			return err
		}
		l.Host, l.Port, l.StartOpts = old.Host, old.Port, strings.TrimSpace(l.StartOpts+" "+others)
		p.changed = map[string]string{
			metadata.BinDir: l.BinDir, metadata.PGData: l.DataDir, metadata.DataDir: "",
			metadata.StartOpts: l.StartOpts,
		}
	}
	maps.DeleteFunc(p.changed, func(name, value string) bool { return p.Primitive.Params[name] == value })
	if len(p.changed) > 0 && p.Primitive.ByRule {
		p.Checks.Fail("resource", "", "a rule sets parameters of "+p.Resource, "the same on all nodes",
			"change the paths yourself, and leave out --pgdata and --bindir")
	}
	return nil
}

// checkNewData checks that the data can be the primary's. It also looks for signs of the wrong node or directory.
func (p *planner) checkNewData(ctx context.Context) error {
	const expected, todo = "the restored or upgraded data", "run the command on the node with that data; after an " +
		"upgrade, add --pgdata DIRECTORY"
	dir := p.Layout.DataDir
	switch d := p.Data; {
	case d.IsVacant() || d.Contents == setup.ForeignData:
		p.Checks.Fail(setup.DataCheck, "",
			dir+" has no usable data: "+cmp.Or(d.Why, "it is empty, or an unfinished copy"),
			expected, todo)
	case d.Contents == setup.UnusedData:
		p.Checks.Fail(setup.DataCheck, "", dir+" has an instance without user data", expected, todo)
	case d.Standby:
		p.Checks.Warn(setup.DataCheck, "",
			dir+" has a standby, which may lack commits, and replays all WAL that it finds",
			expected, "make sure that this is the right node")
	default:
		p.Checks.Pass(setup.DataCheck, "", dir+" becomes the primary's data")
	}
	if p.Refused() || !p.ReadPlaces(ctx) {
		return nil
	}
	s, err := p.settingsAtStart(ctx, "port", "archive_command", "restore_command", "recovery_min_apply_delay")
	if err == nil && s["port"] != p.Layout.PortText() {
		p.Checks.Fail("port", "", "the instance has port "+s["port"], p.Layout.PortText()+", as the resource has",
			"correct it in "+p.Layout.ConfigFile)
	}
	if s.Number("recovery_min_apply_delay") > 0 {
		p.Checks.Fail(setup.DataCheck, "", "recovery_min_apply_delay is set",
			"no delay: a delayed standby is never promoted",
			"remove that setting; the instance then replays all its WAL")
	}
	if err == nil {
		p.warnOfArchive(s)
	}
	return err
}

// clusterSettings returns those of `pgsqlms config`. The agent writes them before it starts the new data, unless it
// cannot parse them.
func (p *planner) clusterSettings() settings.List {
	list, _ := settings.Parse(p.Primitive.Params[metadata.Settings])
	return list
}

// settingsAtStart returns the values with which the agent will start the new data: the cluster's, or else those of its
// files.
func (p *planner) settingsAtStart(ctx context.Context, names ...string) (setup.Values, error) {
	s, err := p.DB.Settings(ctx, names...)
	if err == nil {
		maps.Copy(s, p.clusterSettings())
	}
	return s, err
}

func (p *planner) warnOfArchive(s setup.Values) {
	record, _ := p.PromotionRecord()
	archives := !slices.Contains([]string{"", settings.ArchivingOff}, s["archive_command"])
	if record.IsOfOtherSystem(p.Data.Control.SystemIdentifier) && (archives || s["restore_command"] != "") {
		p.Checks.Warn("archive", "", "the data has another system identifier than before, and uses a WAL archive",
			"an archive without the other system's WAL",
			"check archive_command and restore_command first")
	}
	if s["archive_command"] == "false" {
		p.Checks.Warn("archive", "", "archive_command is \"false\", as Barman leaves it", "your own command",
			"set it again first: the standbys get this configuration")
	}
}

// prepareInstance appends the steps that stop the instance, and make it one that the agent can start.
func (p *planner) prepareInstance(ctx context.Context) error {
	if err := p.Host().TakeFromService(ctx); err != nil {
		return err
	}
	p.addTargetRemoval()
	p.addSlotRemoval()
	if major, name := p.DebianName(p.Layout); major != "" {
		p.addLogName(major, name)
	}
	params := map[string]string{}
	maps.Copy(params, p.Primitive.Params)
	maps.Copy(params, p.changed)
	maps.DeleteFunc(params, func(_, value string) bool { return value == "" })
	err := p.Refresh(ctx, "", nil, false)
	p.AddValidation(params)
	return err
}

// addTargetRemoval appends the step that removes what a backup tool has written for the recovery. Barman's
// restore_command delivers partial segments, which would replace a standby's own WAL.
func (p *planner) addTargetRemoval() {
	text, _ := p.Read(p.ResetEdit()) // the validation reports that error
	set := func(names ...string) []string {
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !conftext.Sets(text, name) })
	}
	names := append(set(datadir.RecoveryTargets...),
		set("recovery_target_timeline", "recovery_target_action", "recovery_target_inclusive")...)
	if len(names) > 0 || fetchesPartialWAL(conftext.ValueIn(strings.Split(text, "\n"), "restore_command")) {
		p.AddEdit(p.ResetEdit(append(names, set("restore_command", "recovery_end_command")...)...))
	}
}

// addSlotRemoval appends the step that removes the slot name which the agent has set on the node that was backed up.
// After a demotion, two standbys would otherwise compete for that slot.
func (p *planner) addSlotRemoval() {
	reset := p.ResetEdit(diagnosis.SlotSetting)
	text, _ := p.Read(reset) // the validation reports that error
	if slot := conftext.ValueIn(strings.Split(text, "\n"), diagnosis.SlotSetting); query.IsMemberSlot(slot) &&
		slot != query.MemberSlot(p.Node) {
		p.AddEdit(reset)
	}
}

// fetchesPartialWAL reports whether a restore_command asks Barman for partial segments.
func fetchesPartialWAL(restoreCommand string) bool {
	words := strings.Fields(restoreCommand)
	n := slices.IndexFunc(words, func(word string) bool {
		return filepath.Base(word) == "barman-wal-restore" || word == "get-wal"
	})
	return n >= 0 && (slices.Contains(words[n:], "-P") || slices.Contains(words[n:], "--partial"))
}

// addLogName appends the step that renames the log file which init has chosen for an earlier major version of
// PostgreSQL. pg_dropcluster deletes that one.
func (p *planner) addLogName(major, name string) {
	text, _ := p.Read(plan.Edit{Path: p.Layout.ConfigFile}) // refresh reports these errors
	found, _ := conftext.Cluster.Find(text)
	old, wanted := conftext.ValueIn(found.Lines, "log_filename"), setup.DebianLogName(major, name)
	if isInits, _ := filepath.Match(setup.DebianLogName("[0-9][0-9]", name), old); isInits && old != wanted {
		p.AddEdit(p.SettingsEdit([]conftext.Setting{{Name: "log_filename", Value: wanted}}))
	}
}
