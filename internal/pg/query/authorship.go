package query

import (
	"context"
	"fmt"
	"strings"
)

// Some settings are the agent's only as long as the user sets none. Both write postgresql.auto.conf, so the agent
// marks its own value there with a custom setting. The mark is copied with the value, as by pg_basebackup.

// The settings that the agent fills in.
const (
	StandbyNamesSetting = "synchronous_standby_names"
	SlotLimitSetting    = "max_slot_wal_keep_size"
	KeepSizeSetting     = "wal_keep_size"
)

// The settings with which a standby copies logical slots.
const (
	SlotSyncSetting = "sync_replication_slots"
	FeedbackSetting = "hot_standby_feedback"
)

// AgentsOn is how the agent spells "on", so that a later "on" of the user's does not pass for the agent's.
const AgentsOn = "yes"

// MarkPrefix and the name of a setting make the name of the custom setting that holds its Mark.
const MarkPrefix = "pgsqlms."

// Mark lists the values that the agent has written, as in "|ANY 1 (n2)|ANY 1 (n2, n3)|". It is written before the
// setting, so it has the earlier value, too: the agent may be killed in between.
type Mark string

// Changing returns the mark for a change from old to value. It keeps old only if the agent has written that.
func (m Mark) Changing(old, value string) Mark {
	if old != value && m.Has(old) {
		return Mark("|" + old + "|" + value + "|")
	}
	return Mark("|" + value + "|")
}

// Has reports whether the agent has written a value.
func (m Mark) Has(value string) bool { return strings.Contains(string(m), "|"+value+"|") }

// IsUsers reports whether a value in force is the user's. An empty one is nobody's.
func (m Mark) IsUsers(value string) bool { return value != "" && !m.Has(value) }

// Authorship says who has set a setting.
type Authorship struct {
	Users  string `json:"users,omitempty"`  // the user's value; empty if there is none
	Agents bool   `json:"agents,omitempty"` // the agent's value is in force, or was reset without a reload
}

// HidesUsers reports whether the agent's value overrides one that the user has written since, as in postgresql.conf.
func (a Authorship) HidesUsers() bool { return a.Agents && a.Users != "" }

// Sources are the places that give a setting a value.
type Sources struct {
	CommandLine *string // nil without one
	AutoConf    *string // in postgresql.auto.conf; nil without one
	OtherFiles  string
	Mark        Mark
}

// Authorship tells the user's value from the agent's.
func (s Sources) Authorship() Authorship {
	switch {
	case s.CommandLine != nil:
		return Authorship{Users: *s.CommandLine}
	case s.AutoConf == nil || s.Mark.Has(*s.AutoConf):
		return Authorship{Users: s.OtherFiles, Agents: s.Mark != ""}
	case *s.AutoConf != "":
		return Authorship{Users: *s.AutoConf}
	}
	// The user has emptied the setting with ALTER SYSTEM. If another file has a value, both are the user's.
	return Authorship{Users: s.OtherFiles}
}

// Authorship reads the configuration files, and says who has set a setting. It fails if a file has a syntax error,
// because PostgreSQL then shows only some of the files.
func (c *Conn) Authorship(ctx context.Context, setting string) (Authorship, error) {
	name := Literal(setting)
	tables, err := c.Query(ctx, `
SELECT setting FROM pg_catalog.pg_settings WHERE name = `+name+` AND source = 'command line';
SELECT pg_catalog.lower(name), setting, sourcefile LIKE '%/postgresql.auto.conf', error FROM pg_catalog.pg_file_settings
WHERE name IS NULL OR pg_catalog.lower(name) IN (`+name+`, `+Literal(MarkPrefix+setting)+`) ORDER BY seqno`)
	if err != nil {
		return Authorship{}, err
	}
	var found Sources
	for _, r := range tables[0] {
		value := r.Text(0)
		found.CommandLine = &value
	}
	for _, r := range tables[1] {
		switch value := r.Text(1); {
		case r.null(0):
			return Authorship{}, fmt.Errorf("PostgreSQL cannot read its configuration files: %s", r.Text(3))
		case r.Text(0) != setting:
			found.Mark = Mark(value)
		case r.Bool(2):
			found.AutoConf = &value
		default:
			found.OtherFiles = value
		}
	}
	return found.Authorship(), nil
}
