package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAPermitServesOneElection(t *testing.T) {
	r := &Record{Serial: 17}
	p := ParsePermit("serial=17 lsn=0/5000060 until=100")
	assert.Equal(t, "serial=17 lsn=0/5000060 until=100", p.String())
	assert.True(t, p.Holds(r, 99))
	assert.False(t, p.Holds(r, 100), "expired")
	assert.False(t, p.Holds(nil, 99), "without a record")
	begun := r.Promoting(Vote{Node: "n2"}, AloneRule("n2"))
	assert.False(t, p.Holds(&begun, 99), "a promotion has begun")
	for _, text := range []string{"", "yes", "serial=17 until=100", "serial=17 lsn=0/5000060"} {
		assert.False(t, ParsePermit(text).Holds(r, 99), text)
	}
}

func TestLeadsByForce(t *testing.T) {
	r := Record{Past: []Promotion{{To: "n1"}, {To: "n3"}, {To: "n3", Forced: true}}}
	assert.False(t, r.LeadsByForce("n1"))
	assert.False(t, r.LeadsByForce("n3"))
	r.Past = r.Past[1:]
	assert.True(t, r.LeadsByForce("n3"))
}
