package diagnosis_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/metadata"
)

func TestCommitsOutsideTheGuarantee(t *testing.T) {
	f := healthy(t)
	c := survey.Checkup{Settings: map[string]string{query.CommitSetting: "remote_write"},
		CommitDefaults: []query.SessionDefault{
			{Role: "app", Value: "FALSE"}, {Database: "shop", Value: "local"}, {Role: "bank", Value: "remote_apply"},
		}}
	f.Checkups = map[string]survey.Checkup{"n1": c, "n2": c}
	assert.Empty(t, f.checked("commit-default"), "an asynchronous cluster promises nothing")

	f.Resource.Params[metadata.Sync] = metadata.SyncPrefer
	assert.Len(t, f.checked("setting-"+query.CommitSetting), 2)
	found := f.checked("commit-default")
	require.Len(t, found, 2)
	assert.Contains(t, found[0].ToDo, "alter role app reset synchronous_commit")
	assert.Contains(t, found[1].Found, `database "shop"`)
}

func TestSubscriptionsOutsideTheGuarantee(t *testing.T) {
	f := healthy(t)
	f.Checkups = map[string]survey.Checkup{"n1": {}}
	f.Subscriptions = maybe.Answered([]query.Subscription{
		{Name: "inbound", Database: "shop", Commit: "off"}, {Name: "A b", Database: "host=other", Commit: "False"},
		{Commit: "local"}, {Commit: "remote_write"}, {Commit: "on"}, {Commit: "true"}, {Commit: "remote_apply"},
	})
	assert.Empty(t, f.checked("subscription-commit"), "an asynchronous cluster promises nothing")

	f.Resource.Params[metadata.Sync] = metadata.SyncPrefer
	found := f.checked("subscription-commit")
	require.Len(t, found, 4)
	assert.Contains(t, found[0].ToDo, `-d shop -c "alter subscription inbound set (synchronous_commit = on)"`)
	assert.Contains(t, found[1].ToDo, "dbname=host=other")

	f.Subscriptions = maybe.Of([]query.Subscription(nil), context.DeadlineExceeded)
	assert.Len(t, f.checked("subscriptions-unasked"), 1)
}

func TestAlterSystemMustBeAllowed(t *testing.T) {
	f := healthy(t)
	f.Checkups = map[string]survey.Checkup{
		"n1": {Checkup: query.Checkup{Settings: map[string]string{"allow_alter_system": "off"}}},
	}
	f.Resource.Params[metadata.Sync] = metadata.SyncPrefer
	found := f.checked("setting-allow_alter_system")
	require.Len(t, found, 1)
	assert.Equal(t, diagnosis.LevelError, found[0].Level)
}
