package ballot_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
)

func TestADemotedPrimaryVotesForTheCandidatesOfItsStop(t *testing.T) {
	for name, c := range map[string]struct {
		primary         string // by the record
		end             string // a's shutdown LSN
		promoted, start []string
		want            []string
	}{
		"its demotion's transition was aborted": {primary: "a", end: "1#500", want: []string{"b"}},
		"it has crashed":                        {primary: "a"},
		"it is started again":                   {primary: "a", end: "1#500", start: []string{"a"}},
		"another node is promoted":              {primary: "a", end: "1#500", promoted: []string{"b"}},
		"the record has a successor":            {primary: "b", end: "1#500"},
	} {
		attributes := map[string]string{}
		if c.end != "" {
			attributes["a shutdown_lsn-pgsqld"] = c.end
		}
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node="+c.primary+" revision=1 sync="+c.primary+
			":1:a,b,c", attributes)
		a.Req.Notify = ocf.Notification{
			Unpromoted: []string{"a", "b"}, Stop: []string{"a"}, Promoted: c.promoted, Start: c.start,
		}
		a.Ballots.RenewHandover(t.Context())
		assert.Equal(t, c.want, a.Records.Stored().VotedFor.Nodes(), name)
	}
}
