package server

import (
	"context"
	"hash/crc32"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/metadata"
)

// settingsShare is the part of an action's remaining time that applying the settings may take.
const settingsShare = 3

// rulesPause is how long monitors leave pg_hba.conf alone while the parameter stays the same, since each check starts
// postgres.
const rulesPause = time.Minute

// SettingsKeeper keeps the settings of the resource's parameter settings in this node's configuration. No failure here
// fails an action: PostgreSQL goes on with the values that it has, and `pgsqlms status` shows what is missing.
type SettingsKeeper struct {
	action.Env
	State state.Section[SettingsState]

	rulesChecked bool // by this action; a start applies the settings three times
}

// SettingsState is the SettingsKeeper's part of the state file. It survives a start and a change of role.
type SettingsState struct {
	// The configuration has settings of the cluster. So a monitor knows without reading it whether there is anything to
	// remove.
	HasSettings bool `json:"hasSettings,omitempty"`

	// When the rules of pg_hba.conf were last applied or refused, and a checksum of the parameter at that time.
	RulesCheckedAt  time.Time `json:"rulesChecked,omitzero"`
	RulesCheckedSum uint32    `json:"rulesCheckedSum,omitempty"`

	// That check has found a pg_hba.conf which must not be loaded. Its repair changes a note, which causes the reload
	// that was left out.
	RulesLockOut bool `json:"rulesLockOut,omitempty"`
	// That check has left the cluster's rules out.
	RulesRefused bool `json:"rulesRefused,omitempty"`

	// When the primary has had the parameter give way to an edit, and a checksum of the parameter before that.
	GaveWayAt  time.Time `json:"gaveWay,omitzero"`
	GaveWaySum uint32    `json:"gaveWaySum,omitempty"`
}

// BeforeStart writes the settings with which a standby can start. AfterStart has to follow.
func (k *SettingsKeeper) BeforeStart(ctx context.Context) { k.apply(ctx, true) }

// AfterStart writes the values that were too low for the start.
func (k *SettingsKeeper) AfterStart(ctx context.Context) { k.applyAndReload(ctx) }

// Write writes the settings for a caller that calls Reload in any case.
func (k *SettingsKeeper) Write(ctx context.Context) {
	k.State.Update(func(s *SettingsState) { s.GaveWayAt = time.Time{} })
	k.apply(ctx, false)
}

// RewriteRules is Write after pg_hba.conf has been overwritten.
func (k *SettingsKeeper) RewriteRules(ctx context.Context) {
	k.State.Update(func(s *SettingsState) { s.RulesCheckedAt = time.Time{} })
	k.Write(ctx)
}

// Reload reloads PostgreSQL, unless its pg_hba.conf may lock the cluster out. That is no error, since Pacemaker would
// restart the instance with that file.
func (k *SettingsKeeper) Reload(ctx context.Context) error {
	if !k.MayReload() {
		k.Log.Warnf("the cluster's settings are not applied here: the reload waits until pg_hba.conf admits the " +
			"agent and the standbys")
		return nil
	}
	return k.DB.Reload(ctx)
}

// MayReload reports whether a reload is not known to lock the cluster out.
func (k *SettingsKeeper) MayReload() bool { return !k.State.Get().RulesLockOut }

// LacksRules reports whether the cluster's rules for pg_hba.conf are known not to be applied here.
func (k *SettingsKeeper) LacksRules() bool { return k.State.Get().RulesRefused }

// Monitor makes up for what the other actions have missed, as before the installation of a
// library. And Pacemaker sends no reload to an instance whose last action was a demotion. Monitor does nothing while
// nothing is set, and reads one file if all is applied; for pg_hba.conf, see rulesPause.
func (k *SettingsKeeper) Monitor(ctx context.Context) {
	last := k.State.Get()
	isOutdated := last.GaveWaySum == k.parameterSum() && system.Within(k.Host, last.GaveWayAt, parameterWait)
	if !isOutdated && (k.Conf.Settings != "" || last.HasSettings) {
		k.applyAndReload(ctx)
	}
}

// parameterWait is how long Pacemaker may take to pass a changed parameter on.
const parameterWait = time.Minute

// AwaitParameter keeps the monitors from undoing an edit, until the parameter has given way to it.
func (k *SettingsKeeper) AwaitParameter() {
	k.State.Update(func(s *SettingsState) { s.GaveWayAt, s.GaveWaySum = k.Host.Now(), k.parameterSum() })
}

func (k *SettingsKeeper) parameterSum() uint32 { return crc32.ChecksumIEEE([]byte(k.Conf.Settings)) }

func (k *SettingsKeeper) applyAndReload(ctx context.Context) {
	if !k.apply(ctx, false) {
		return
	}
	if err := k.Reload(ctx); err != nil {
		k.Log.Warnf("the cluster's settings are not applied here: %v", err)
	}
}

// ForChange returns the context for a change of the configuration files.
func (k *SettingsKeeper) ForChange(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Until(k.Req.Deadline)/settingsShare)
}

// NodeNames returns the query for the nodes that a change of pg_hba.conf must not lock out.
func (k *SettingsKeeper) NodeNames(ctx context.Context) settings.Nodes {
	return func() ([]string, error) {
		cib, err := k.CRM.CIB(ctx)
		return cib.NodeNames, err
	}
}

// apply writes the settings, and reports whether the file has changed.
func (k *SettingsKeeper) apply(ctx context.Context, beforeStart bool) bool {
	wanted, err := settings.Parse(k.Conf.Settings)
	if err != nil {
		k.Log.Warnf("the cluster's settings are not applied here: parameter %s: %v", metadata.Settings, err)
		return false
	}
	ctx, cancel := k.ForChange(ctx)
	defer cancel()
	change, err := k.DB.ApplySettings(ctx, wanted, beforeStart)
	k.State.Update(func(s *SettingsState) {
		s.HasSettings = len(wanted) > 0 || change.Managed || err != nil && s.HasSettings
	})
	if err != nil && !k.State.Get().HasSettings { // probably nothing was ever set
		k.Log.Infof("it is not known whether settings of the cluster are left here: %v", err)
	} else if err != nil {
		k.Log.Warnf("the cluster's settings are not applied here: %v", err)
	}
	if len(change.Restored) > 0 {
		k.Log.Warnf("%s was changed outside the agent on this node: the value for all nodes is restored",
			strings.Join(change.Restored, ", "))
	}
	if len(change.Changed) > 0 {
		k.Log.Infof("changed in postgresql.auto.conf: %s", strings.Join(change.Changed, ", "))
	}
	for _, name := range settings.Names(change.Refused) {
		k.Log.Warnf("setting %s is left as it is here: %s", name, change.Refused[name])
	}
	if _, set := wanted[settings.Access]; set || change.HasRules {
		return k.applyAccess(ctx, wanted) || change.Written
	}
	k.State.Update(func(s *SettingsState) { s.RulesLockOut = false })
	return change.Written
}

// applyAccess writes the rules of pg_hba.conf, and reports whether a file has changed.
func (k *SettingsKeeper) applyAccess(ctx context.Context, wanted settings.List) bool {
	sum := k.parameterSum()
	if last := k.State.Get(); (k.Req.Interval > 0 || k.rulesChecked) && last.RulesCheckedSum == sum &&
		system.Within(k.Host, last.RulesCheckedAt, rulesPause) {
		return false
	}
	change, err := k.DB.ApplyAccess(ctx, wanted, k.NodeNames(ctx))
	k.rulesChecked = true
	why, refused := change.Refused[settings.Access]
	k.State.Update(func(s *SettingsState) {
		if s.RulesCheckedAt, s.RulesCheckedSum = (time.Time{}), 0; err == nil {
			s.RulesCheckedAt, s.RulesCheckedSum = k.Host.Now(), sum
		}
		s.RulesLockOut = change.LocksOut || err != nil && s.RulesLockOut
		s.RulesRefused = refused || err != nil && s.RulesRefused
	})
	switch {
	case err != nil:
		k.Log.Warnf("the cluster's settings are not applied here: pg_hba.conf: %v", err)
	case refused && change.Written: // the reason is new
		k.Log.Warnf("the cluster's settings are not applied here: pg_hba.conf: %s", why)
	case len(change.Changed) > 0:
		k.Log.Infof("the rules for all nodes are written to pg_hba.conf")
	}
	return change.Written
}
