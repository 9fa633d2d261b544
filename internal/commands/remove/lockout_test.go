package remove

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/conftext"
)

func TestOnlyAddressesOfTheRemovedMachineAreShutOut(t *testing.T) {
	of := map[string]string{"n1": "192.0.2.1 192.0.2.9", "n3": "::ffff:192.0.2.3 192.0.2.3 127.0.1.1 192.0.2.9"}
	own := removal{diagnosis.New(cluster(t, allJoined)), "n3"}.ownAddresses(func(node string) (all []netip.Addr) {
		for text := range strings.FieldsSeq(of[node]) {
			all = append(all, netip.MustParseAddr(text))
		}
		return all
	})
	assert.Equal(t, []netip.Addr{netip.MustParseAddr("192.0.2.3")}, own)
}

func TestARemovalIsUnfinishedWhileTheMachineIsAdmitted(t *testing.T) {
	f := cluster(t, joined("n1", "n2"), released)
	a := access{lockOuts: []conftext.LockOut{{Role: "r", From: netip.MustParseAddr("192.0.2.3")}}}
	closed := planRemoval(f, "n3", host{access: a}).Steps
	a.isOpen = true
	assert.Len(t, planRemoval(f, "n3", host{access: a}).Steps, len(closed)+1)
	assert.ErrorContains(t, removal{diagnosis.New(f), "n3"}.stillAdmitted(t.Context(), a.lockOuts, false),
		"does not answer")
}
