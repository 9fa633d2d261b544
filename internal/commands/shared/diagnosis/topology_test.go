package diagnosis_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/switchover"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

// attribute gives a node one of the topology's attributes.
func (f *cluster) attribute(node, name, value string) {
	element := regexp.MustCompile(`(<node id="\d" uname="` + node + `")/>`)
	require.Regexp(f.t, element, f.cib)
	f.cib = element.ReplaceAllString(f.cib, `$1><instance_attributes><nvpair name="pgsqld-`+name+`" value="`+value+
		`"/></instance_attributes></node>`)
	f.write("", "")
}

func (f *cluster) neverPrimary(node string) {
	f.write("</constraints>", `<rsc_location id="never" rsc="pgsqld-clone" node="`+node+
		`" role="Promoted" score="-INFINITY"/>`)
}

func (f *cluster) onlyVotes(node string) {
	f.write("</constraints>", `<rsc_location id="votes" rsc="pgsqld-clone" node="`+node+
		`" score="-INFINITY" resource-discovery="never"/>`)
	f.stopped()
}

// onVoter takes the survey on n3, which has no PostgreSQL.
func (f *cluster) onVoter() {
	f.onlyVotes("n3")
	f.Node, f.NoInstance, f.Local, f.Others = "n3", true,
		survey.Answer{Err: survey.OpenError{Err: survey.ErrNoInstance}}, map[string]survey.Answer{}
}

func (f *cluster) awaitsDelay() {
	f.idle()
	f.report("n3", func(r *query.Report) { r.ApplyDelay = time.Hour })
}

func (f *cluster) lists(setting string) {
	commandtest.ChangeReport(&f.Survey, "n1", func(r *query.Report) { r.SynchronousStandbyNames = setting })
	f.Checkups = map[string]survey.Checkup{
		"n1": {Checkup: query.Checkup{Settings: map[string]string{"synchronous_standby_names": setting}}},
	}
}

// shown returns the codes that status and check list, without those of the setup.
func (f *cluster) shown() (codes []diagnosis.Code) {
	for _, one := range diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Shown != 0 }) {
		codes = append(codes, one.Code)
	}
	return codes
}

func TestWhatIsShownOfUnequalNodes(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*cluster)
		want   []diagnosis.Code
	}{
		"never the primary": {func(f *cluster) { f.neverPrimary("n3"); f.scored("-1000002") }, nil},
		"banned by crm_resource": {func(f *cluster) {
			f.write("</constraints>", `<rsc_location id="cli-ban-pgsqld-clone-on-n3" rsc="pgsqld-clone" node="n3" `+
				`role="Promoted" score="-INFINITY"/>`)
		}, []diagnosis.Code{"constraint"}},
		"only votes": {func(f *cluster) { f.onlyVotes("n3") }, nil},
		"only votes, and the virtual IP is kept off": {func(f *cluster) {
			f.write("</constraints>", `<rsc_location id="no-ip" rsc="pgsql-vip" node="n3" score="-INFINITY"/>`)
			f.onlyVotes("n3")
		}, nil},
		"only votes, standby": {func(f *cluster) {
			f.onlyVotes("n3")
			f.member("n3", func(n *crm.Node) { n.Standby = true })
		}, nil},
		"only votes, lost": {func(f *cluster) {
			f.onlyVotes("n3")
			f.gone(func(n *crm.Node) { n.Online = false })
		}, []diagnosis.Code{"node-offline"}},
		"delayed": {func(f *cluster) { f.attribute("n3", "apply-delay", "1h0m0s"); f.behind() }, nil},
		"delayed, restarted": {func(f *cluster) {
			f.awaitsDelay()
			f.scored("-1000")
		}, []diagnosis.Code{"awaits-delay"}},
		"delayed, has replayed all": {func(f *cluster) {
			f.awaitsDelay()
			f.report("n3", func(r *query.Report) { r.Receive = r.Replay })
		}, []diagnosis.Code{"not-streaming"}},
		"delayed, refused": {func(f *cluster) {
			f.awaitsDelay()
			f.tells("does not stream: refused")
		}, []diagnosis.Code{diagnosis.AgentStatus}},
		"others have joined": {func(f *cluster) {
			f.write("</constraints>", `<rsc_location id="pgsqld-clone-joined-by-n1" rsc="pgsqld-clone" node="n1" score="0" resource-discovery="exclusive"/>
				<rsc_location id="pgsqld-clone-joined-by-n2" rsc="pgsqld-clone" node="n2" score="0" resource-discovery="exclusive"/>`)
			f.onlyVotes("n3")
		}, nil},
		"others are exclusive": {func(f *cluster) {
			f.write("</constraints>", `<rsc_location id="a" rsc="pgsqld-clone" node="n1" score="0" resource-discovery="exclusive"/>
				<rsc_location id="b" rsc="pgsqld-clone" node="n2" score="0" resource-discovery="exclusive"/>`)
			f.stopped()
		}, nil},
		"on the voter": {(*cluster).onVoter, []diagnosis.Code{"no-instance-here", "instances-unasked"}},
		"on the voter, a standby does not stream": {func(f *cluster) {
			f.cib = strings.Replace(f.cib, `name="master-pgsqld" value="1000"`, `name="master-pgsqld" value="-1000"`, 1)
			f.onVoter()
		}, []diagnosis.Code{diagnosis.CommitsHang, "not-streaming", "no-instance-here", "instances-unasked"}},
		"on the voter, no standby": {func(f *cluster) {
			f.onVoter()
			f.instance("pgsqld", "n2", func(i *crm.Instance) { i.Role = crm.RoleStopped })
		}, []diagnosis.Code{diagnosis.CommitsHang, "stopped", "no-instance-here", "instances-unasked"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(t)
			c.change(f)
			assert.Equal(t, c.want, f.shown())
		})
	}
}

func TestTheTargetGoesByTheTopology(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*cluster)
		best    string
		refusal string // of n2 as the target
	}{
		"by the score":    {func(*cluster) {}, "n2", ""},
		"by the priority": {func(f *cluster) { f.attribute("n3", "priority", "1") }, "n3", ""},
		"banned": {func(f *cluster) {
			f.attribute("n2", "priority", "9")
			f.neverPrimary("n2")
		}, "n3", "banned by constraint never"},
		"delayed":       {func(f *cluster) { f.attribute("n2", "apply-delay", "1h0m0s") }, "n3", "delayed by 1"},
		"not published": {func(f *cluster) { f.Local.Report.ApplyDelay = time.Hour }, "n3", "delayed by 1"},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(t)
			c.change(f)
			d, move := switchover.Diagnose(f.Survey, "")
			assert.Equal(t, c.best, move.Target)
			refusals := d.Select(func(one diagnosis.Case) bool { return one.StopsSwitchover("n1", "n2") })
			if c.refusal == "" {
				assert.Empty(t, refusals)
				return
			}
			require.Len(t, refusals, 1)
			assert.Contains(t, refusals[0].Found, c.refusal)
		})
	}
}

func TestAListByHandThatNamesAnUnfitStandby(t *testing.T) {
	for setting, want := range map[string]bool{"ANY 1 (n1, N3)": true, "*": true, "ANY 1 (n1, n2)": false, "": false} {
		f := healthy(t)
		f.attribute("n3", "apply-delay", "1h0m0s")
		f.lists(setting)
		assert.Equal(t, want, check.Diagnose(f.Facts).Has("unfit-standby-listed"), setting)
	}
}

func TestAMisspelledAttributeIsNamedWithItsRemedy(t *testing.T) {
	f := healthy(t)
	f.attribute("n3", "priorty", "10")
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
		return one.Shown == diagnosis.InStatus|diagnosis.InCheck
	})
	require.Len(t, found, 1)
	assert.Contains(t, found[0].Found, "meant to be pgsqld-priority")
	assert.Equal(t,
		"crm_attribute -t nodes -N n3 -n pgsqld-priorty -D; crm_attribute -t nodes -N n3 -n pgsqld-priority -v 10",
		found[0].ToDo)
}
