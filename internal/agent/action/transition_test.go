package action

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
)

func TestStayingPrimaries(t *testing.T) {
	a, b, both := []string{"a"}, []string{"b"}, []string{"a", "b"}
	for name, c := range map[string]struct {
		lists ocf.Notification
		want  []string
	}{
		"a standby is started":         {ocf.Notification{Promoted: a, Start: b}, a},
		"a failed instance is demoted": {ocf.Notification{Promoted: both, Demote: b, Stop: b, Start: b}, a},
		"the primary is demoted":       {ocf.Notification{Promoted: a, Demote: a}, nil},
		"another node is promoted":     {ocf.Notification{Promoted: a, Promote: b}, nil},
	} {
		var r Request
		r.Notify = c.lists
		assert.ElementsMatch(t, c.want, r.StayingPrimaries(), name)
	}
}
