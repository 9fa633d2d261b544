package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAPermitServesOneElection(t *testing.T) {
	r := &Record{Serial: 17}
	p := ParsePermit("serial=17 lsn=0/5000060 until=100 members=n2,n3")
	assert.Equal(t, "serial=17 lsn=0/5000060 until=100 members=n2,n3", p.String())
	assert.True(t, p.Holds(r, names("n2"), 99))
	assert.False(t, p.Holds(r, names("n2"), 100), "expired")
	assert.False(t, p.Holds(nil, names("n2"), 99), "without a record")
	assert.False(t, p.Holds(r, names("n1", "n2"), 99), "a node has joined")
	begun := r.Promoting(Vote{Node: "n2"}, AloneRule("n2"))
	assert.False(t, p.Holds(&begun, names("n2"), 99), "a promotion has begun")
	for _, text := range []string{
		"", "yes", "serial=17 until=100 members=n2", "serial=17 lsn=0/5000060 members=n2",
		"serial=17 lsn=0/5000060 until=100",
	} {
		assert.False(t, ParsePermit(text).Holds(r, names("n2"), 99), text)
	}
}

func TestLeadsByForce(t *testing.T) {
	r := Record{Past: []Promotion{{To: "n1"}, {To: "n3"}, {To: "n3", Forced: true}}}
	assert.False(t, r.LeadsByForce("n1"))
	assert.False(t, r.LeadsByForce("n3"))
	r.Past = r.Past[1:]
	assert.True(t, r.LeadsByForce("n3"))
}
