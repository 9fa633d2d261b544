package diagnosis

import (
	"slices"

	"pgsqlms/internal/pg/follow"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

const ConfigCheck = "configuration"

// settingConditions concern the settings that `pgsqlms config` has set for all nodes.
var settingConditions = []Condition{
	{Code: "settings-unreadable", Check: ConfigCheck, Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The parameter `settings` cannot be parsed, so no node applies it",
		Remedy:  "Correct [the parameter](reference.md#settings)",
		Find: func(d *Diagnosis) []Case {
			if _, err := d.Wanted(); err != nil {
				return Report("no node applies the parameter "+metadata.Settings+": "+err.Error(),
					"what pgsqlms config set writes",
					SetParameter(d.Resource, metadata.Settings, "VALUE")+
						", where VALUE is like 'work_mem=64MB max_connections=200'")
			}
			return nil
		}},
	{Code: "setting-refused", Check: ConfigCheck, Level: LevelError, Shown: InStatus | InCheck, Blocks: WarnsSwitchover,
		Meaning: "The node cannot apply a setting or a rule of `pgsqlms config`",
		Remedy:  "Repair the cause there, or [take the change back](configuration.md)",
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			refused, _ := missingSettings(d, v)
			if why, is := refused[settings.Access]; is {
				found = Report("the cluster's rules for pg_hba.conf are not applied: "+why,
					"the same rules on all nodes", RulesRefusedToDo(v.Name))
				found[0].Blocks = BlocksClients
			}
			for _, name := range settings.Names(refused.With(nil, settings.Access)) {
				found = append(found, Report("the cluster's setting "+name+" is not applied: "+refused[name],
					"the same value on all nodes",
					"repair that on "+v.Name+", where each monitor tries again; or pgsqlms config unset "+
						shell.Word(name))...)
			}
			return found
		}},
	{Code: "setting-not-applied", Check: ConfigCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks:  WarnsSwitchover,
		Meaning: "The node has not applied a change of `pgsqlms config` yet",
		Remedy:  "If this persists, read the agent's warnings in Pacemaker's log there. PAF applies no settings",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			_, waiting := missingSettings(d, v)
			return ReportIf(len(waiting) > 0, "the cluster's change of "+settings.Described(waiting...)+
				" is not applied", "within seconds of the change",
				NotAppliedToDo(v.Name))
		}},
	{Code: NotFollowed, Check: ConfigCheck, Level: LevelError, Shown: InStatus | InCheck, Blocks: WarnsSwitchover,
		Meaning: "The node lacks a change of the primary's configuration, and ranks last",
		Remedy:  "[Resolve the conflict, or repair the cause](configuration.md#if-a-node-does-not-follow)",
		OfNode: func(d *Diagnosis, v *Node) (found []Case) {
			for _, p := range d.SelfTestOf(v.Name).Unfollowed {
				toDo := d.followToDo(v.Name, p)
				found = append(found, Report(p.String(), "the primary's changes on all nodes", toDo)...)
			}
			return found
		}},
	{Code: "drill-unfinished", Check: ConfigCheck, Level: LevelWarning, Shown: InCheck,
		Find: func(d *Diagnosis) []Case {
			return ReportIf(d.HasDrillRule(), "pg_hba.conf admits "+DrillRole+": a drill is running, or was killed", "",
				"unless it is running: "+DrillCleanup+", on the node that ran it")
		}},
}

// NotFollowed is the code for a node that lacks a change of the primary's configuration.
const NotFollowed Code = "configuration-not-followed"

func (d *Diagnosis) followToDo(node string, p follow.Problem) string {
	keep := "give it a line in postgresql.conf or pg_hba.conf on " + node + " that ends with " +
		shell.Word(follow.OwnMark) + ", and reload"
	switch p.Cause {
	case follow.Conflict:
		return "make it the same on " + node + " as on the primary, and reload; or, to keep the difference, " + keep
	case follow.Unfetched:
		return "bring back the node on which the change was made; the role in primary_conninfo needs " +
			"the rights for pg_rewind; or make the change on " + node + " yourself, and " +
			SetParameter(d.Resource, metadata.FollowConfiguration, "false")
	}
	return "if the change is a mistake, correct it on the primary, whose next start may fail otherwise; if it is " +
		"not, repair that on " + node + ", where the agent tries again every minute, or make the change there " +
		"yourself, and reload"
}

// What pgsqlms drill adds for its client, and the command that removes it.
const (
	DrillRole = "pgsqlms_drill"
	// DrillRule has no address, because the client's address changes while its node has the virtual IP.
	DrillRule    = "host postgres " + DrillRole + " all scram-sha-256"
	DrillCleanup = "pgsqlms drill --cleanup"
)

// HasDrillRule reports whether the cluster's rules for pg_hba.conf have that of a drill.
func (d *Diagnosis) HasDrillRule() bool {
	wanted, _ := d.Wanted() // settings-unreadable reports an error
	rules, _ := wanted.AccessRules()
	return slices.Contains(rules, DrillRule)
}

// RulesRefusedToDo is the remedy for a node that has refused the rules of pg_hba.conf.
func RulesRefusedToDo(node string) string {
	return "repair that on " + node +
		", where the agent tries again every minute; or take the change back with pgsqlms config hba"
}

// NotAppliedToDo is the remedy for a running node that neither has nor refuses a setting.
func NotAppliedToDo(node string) string {
	return "read the warnings of pgsqlms in Pacemaker's log on " + node + "; if it runs PAF, install pgsqlms there"
}

// missingSettings returns the changes of the cluster's settings that a running instance has refused, and those that it
// lacks otherwise.
func missingSettings(d *Diagnosis, v *Node) (refused settings.List, waiting []string) {
	wanted, err := d.Wanted()
	if err != nil || v.report == nil || d.FromDisk { // a copy on disk may be older than what the nodes have
		return nil, nil
	}
	return settings.NotesOf(v.report).Missing(wanted)
}

// OfSettings returns what `pgsqlms config show` says below its table: what a node has not applied, and what could not
// be read.
func (d *Diagnosis) OfSettings() (all Findings) {
	for _, one := range d.Select(func(one Case) bool {
		return ofSettings.Has(one) || one.Code == "pacemaker-silent" || one.Code == "cib-unknown"
	}) {
		all = append(all, one.Finding)
	}
	for _, v := range d.Nodes {
		for _, one := range d.NotCompared(v.Name) {
			all = append(all, one.Finding)
		}
		if v.report == nil && v.Role != RoleNone {
			all = append(all, Finding{
				Check: ConfigCheck, Level: LevelUnknown, Node: v.Name,
				Found: "PostgreSQL has not answered", Expected: "an answer", ToDo: "pgsqlms config show, on " + v.Name,
			})
		}
	}
	return all
}
