package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
)

// The command leaves the other options of start_opts as they are.
func TestAFixedListIsReportedWithItsRemedy(t *testing.T) {
	const restart = "; then pgsqlms restart"
	for opts, todo := range map[string]string{
		"": "", "-c port=5433": "", "-c": "",
		"-c synchronous_standby_names=n1": "crm_resource -r pgsqld --delete-parameter start_opts" + restart,
		"--synchronous-standby-names='ANY 1 (n1)' -i": "crm_resource -r pgsqld --set-parameter start_opts " +
			"--parameter-value -i" + restart,
		"-c synchronous_standby_names=n1 -c 'primary_conninfo=host=a password=b'": "take that option out of " +
			"start_opts, and keep the others: crm_resource -r pgsqld --set-parameter start_opts --parameter-value " +
			"VALUE" + restart,
		"-c 'config_file=/a b/$c' -csynchronous_standby_names= -N 9": `crm_resource -r pgsqld --set-parameter ` +
			`start_opts --parameter-value '-c '\''config_file=/a b/$c'\'' -N 9'` + restart,
	} {
		f := healthy(t)
		f.Resource.Params["sync"], f.Resource.Params["start_opts"] = "prefer", opts
		found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
			return one.Code == diagnosis.ListFixed && one.Shown&diagnosis.InStatus != 0
		})
		if todo == "" {
			assert.Empty(t, found, opts)
			continue
		}
		require.Len(t, found, 1, opts)
		assert.Equal(t, todo, found[0].ToDo)
	}
}

// A server that still runs with the option needs a restart only, and check does not say that the agent keeps the list.
func TestAListIsFixedUntilTheRestart(t *testing.T) {
	f := healthy(t)
	f.Resource.Params["sync"] = "strict"
	f.Checkups = map[string]survey.Checkup{
		"n1": {Checkup: query.Checkup{Places: map[string]string{"synchronous_standby_names": "start_opts"}}},
	}
	said := 0
	for _, one := range check.Diagnose(f.Facts).Found {
		if one.Check == "synchronous" {
			said++
			assert.Equal(t, diagnosis.ListFixed, one.Code, one.Found)
			assert.Equal(t, "pgsqlms restart", one.ToDo)
		}
	}
	assert.Equal(t, 1, said)
}

func TestAWishThatDoesNotDoWhatItSays(t *testing.T) {
	for wish, amiss := range map[string]bool{
		"": false, "ANY 2 (*)": false, "N2, n3": false, "ANY 3 (*)": true, "n2, db9": true, "ANY (": true,
	} {
		f := healthy(t)
		f.Resource.Params["sync"], f.Resource.Params["sync_standbys"] = "false", wish
		assert.Equal(t, wish != "", diagnosis.Of(f.Survey).Has(diagnosis.BadSyncStandbys), "%s without sync", wish)
		f.Resource.Params["sync"] = "prefer"
		assert.Equal(t, amiss, diagnosis.Of(f.Survey).Has(diagnosis.BadSyncStandbys), wish)
		assert.Equal(t, amiss && wish != "ANY 3 (*)", len(refusals(f)) > 0, "%s is a wrong value", wish)
	}
}
