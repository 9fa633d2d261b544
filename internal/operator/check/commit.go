package check

import (
	"strconv"

	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/survey"
)

const CommitSetting = "synchronous_commit"

// commitDefaults warns of the servers, roles and databases whose commits do not wait for a standby's flush, in a cluster that is
// meant to be synchronous.
func (j *checker) commitDefaults() {
	const expected = "on or remote_apply: only such commits are safe on a standby"
	var defaults []query.SessionDefault
	for _, node := range j.DatabaseNodes() {
		c, answered := j.checkup(node)
		if !answered || c.Settings["synchronous_standby_names"] == "" && survey.Parameters(j.Resource).Sync == "" {
			continue
		}
		value := c.Settings[CommitSetting]
		if s, found := j.Snapshots(node)[node].Settings[CommitSetting]; found && !s.Unknown { // without the default of our own role
			value = s.Value
		}
		if risk := settings.Caution(CommitSetting, value); risk != "" {
			j.Warn("setting-"+CommitSetting, "settings", node, risk, expected, j.settingToDo(node, CommitSetting))
		}
		if _, ofPrimary := j.checkup(j.Primary); node == j.Primary || !ofPrimary {
			defaults = c.CommitDefaults
		}
	}
	for _, d := range defaults {
		if risk := settings.Caution(CommitSetting, d.Value); risk != "" {
			j.Warn("commit-default", "synchronous", "", whoseDefault(d)+": "+risk, expected, "unless that is intended, "+diagnosis.Psql(j.Resource, j.Primary, d.ResetSQL(CommitSetting)))
		}
	}
}

func whoseDefault(d query.SessionDefault) string {
	who := "every role"
	if d.Role != "" {
		who = "role " + strconv.Quote(d.Role)
	}
	if d.Database != "" {
		who += " in database " + strconv.Quote(d.Database)
	}
	return who
}
