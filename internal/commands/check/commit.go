package check

import (
	"fmt"
	"slices"
	"strconv"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
)

// synchronousCheckup is like checkup, for a node whose commits are meant to be synchronous.
func (j *checker) synchronousCheckup(node string) (c survey.Checkup, is bool) {
	c, answered := j.checkup(node)
	return c, answered && (c.Settings["synchronous_standby_names"] != "" || j.Sync() != "")
}

// commitDefaults warns of the servers, roles and databases whose commits do not wait for a standby's flush, in a
// cluster that is meant to be synchronous.
func (j *checker) commitDefaults() {
	var defaults []query.SessionDefault
	for _, node := range j.DatabaseNodes() {
		c, synchronous := j.synchronousCheckup(node)
		if !synchronous {
			continue
		}
		value := c.Settings[query.CommitSetting]
		if s, found := j.Snapshots(node)[node].Settings[query.CommitSetting]; found && !s.Unknown {
			// without the default of our own role
			value = s.Value
		}
		isReported := node == j.Record.Node && j.Has(diagnosis.CommitLowered)
		if risk := settings.Caution(query.CommitSetting, value); risk != "" && !isReported {
			j.Warn("setting-"+query.CommitSetting, "settings", node, risk, diagnosis.ExpectedCommit,
				j.settingToDo(node, query.CommitSetting))
		}
		if _, ofPrimary := j.checkup(j.Primary); node == j.Primary || !ofPrimary {
			defaults = c.CommitDefaults
		}
	}
	for _, d := range defaults {
		if risk := settings.Caution(query.CommitSetting, d.Value); risk != "" {
			j.Warn("commit-default", "synchronous", "", whoseDefault(d)+": "+risk, diagnosis.ExpectedCommit,
				"unless that is intended, "+diagnosis.Psql(j.Resource, j.Primary, d.ResetSQL(query.CommitSetting)))
		}
	}
}

// subscriptions warns of the subscriptions whose commits do not wait for a standby's flush: by the administrator's
// choice, or because the agent has failed to change them.
func (j *checker) subscriptions() {
	const check = "synchronous"
	if !slices.ContainsFunc(j.DatabaseNodes(), func(node string) bool {
		_, is := j.synchronousCheckup(node)
		return is
	}) {
		return
	}
	all, err := j.Subscriptions.Get()
	j.unanswered("subscriptions-unasked", check, "whether the commits of subscriptions wait for a standby", err,
		diagnosis.Psql(j.Resource, j.Node, "select subname, subsynccommit from pg_subscription"))
	for _, s := range all {
		if risk := settings.Caution(query.CommitSetting, s.Commit); risk != "" {
			j.Warn("subscription-commit", check, "",
				fmt.Sprintf("%s: %s, and the publisher does not send them again", s, risk),
				diagnosis.ExpectedCommit, diagnosis.PsqlIn(j.Resource, j.Primary, s.Database, s.WaitSQL()))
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
