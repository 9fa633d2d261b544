package diagnosis_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
)

func TestTheConstraintOfARunningSwitchoverIsLeftAlone(t *testing.T) {
	remedy := func(target string, noted bool, later time.Duration) string {
		f := healthy(t)
		_, promoted := f.LastPromotion()
		f.Taken = promoted.Add(later)
		l := crm.Location{
			ID: crm.MoveID("pgsqld-clone"), Resource: "pgsqld-clone", Node: target, Score: crm.Infinity,
			Until: time.Now().Add(time.Hour).Truncate(time.Second),
		}
		f.CIB.Locations = append(f.CIB.Locations, l)
		if note := (crm.CommandNote{ID: l.ID, Node: "n2", On: target, Until: l.Until}); noted {
			f.CIB.Properties[note.Name()] = note.String()
		}
		return f.remedy("constraint")
	}
	assert.NotContains(t, remedy("n3", true, time.Hour), "--clear")
	assert.NotContains(t, remedy("n1", true, time.Second), "--clear", "the virtual IP has yet to follow")
	assert.Contains(t, remedy("n1", true, time.Hour), "--clear", "the command was killed")
	assert.Contains(t, remedy("n3", false, time.Hour), "--clear", "an administrator's move")
}

func TestAFailureThatExpiresNeedsNoCleanup(t *testing.T) {
	remedy := func(timeout string, failed bool) string {
		f := healthy(t)
		f.write("</rsc_defaults>",
			fmt.Sprintf(`<meta_attributes><nvpair name="failure-timeout" value=%q/></meta_attributes>`, timeout))
		f.State.Failures = []crm.Failure{
			{Node: "n1", Operation: "pgsql-vip_monitor_2000", Task: "monitor", At: f.Taken.Add(-time.Second)},
		}
		f.instance("pgsql-vip", "n1", func(i *crm.Instance) { i.Failed = failed })
		return f.remedy(diagnosis.FailedActions)
	}
	assert.NotContains(t, remedy("30s", false), "cleanup")
	assert.Contains(t, remedy("30s", true), "cleanup")
	assert.Contains(t, remedy("1h", false), "cleanup")
	assert.Contains(t, remedy("0", false), "cleanup")
}
