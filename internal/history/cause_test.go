package history

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/past"
)

// No action fails when the agent keeps a crashed primary down. crm_mon names the ban by its rule.
func TestAPrimaryThatIsKeptDownWasKilled(t *testing.T) {
	const id = "pgsqlms-crashed-pgsqld-clone-on-n1-rule"
	for ban, want := range map[crm.Ban]string{
		{ID: id, Resource: "pgsqld-clone", Node: "n1"}:                           "PostgreSQL of n1 was killed",
		{ID: id, Resource: "pgsqld-clone", Node: "n3"}:                           "",
		{ID: id, Resource: "other-clone", Node: "n1"}:                            "",
		{ID: "cli-ban-pgsqld-clone-on-n1", Resource: "pgsqld-clone", Node: "n1"}: "",
	} {
		s := crm.State{
			Instances: []crm.Instance{{Resource: "pgsqld", Clone: "pgsqld-clone", Node: "n1"}}, Bans: []crm.Ban{ban},
		}
		cause, subject := past.Tenure{From: "n1", To: "n2"}.EndCause(s, "pgsqld")
		assert.Equal(t, want, CauseText(cause, subject, "n1"), "%+v", ban)
	}
}
