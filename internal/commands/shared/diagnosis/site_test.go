package diagnosis_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/metadata"
)

func init() {
	at := func(change func(*cluster)) func(*cluster) { return func(f *cluster) { f.standbySite(); change(f) } }
	examples["standby-site"] = (*cluster).standbySite
	examples["switchover-at-standby-site"] = (*cluster).standbySite
	examples["site-change-unfinished"] = at(func(f *cluster) { delete(f.Resource.Params, metadata.RemotePrimary) })
	examples[diagnosis.SiteNoPrimary] = at(func(f *cluster) { f.Site.Answer = follows() })
	examples[diagnosis.SiteUnreachable] = at(func(f *cluster) { f.Site.Err = errSilent })
	examples["site-not-followed"] = at(func(f *cluster) { f.Site.Report.Standbys = f.Site.Report.Standbys[1:] })
	examples["site-behind"] = at(func(f *cluster) { f.Site.Report.End.Timeline = 1 })
	examples["site-confirms-commits"] = at(func(f *cluster) { f.Site.Answer = leads("n1", "n2", "n3") })
}

// standbySite has all nodes stream from a primary at "far", which is 100 bytes ahead. They have no promotion scores.
func (f *cluster) standbySite() {
	id := crm.SiteBanID("pgsqld-clone")
	f.cib = strings.ReplaceAll(f.cib, `name="master-pgsqld"`, `name="other"`)
	f.write("</constraints>", `<rsc_location id="`+id+`" rsc="pgsqld-clone"><rule id="`+id+`-rule" role="Promoted" score="-INFINITY">
		<expression attribute="#uname" operation="ne" value="far"/></rule></rsc_location>`)
	for _, node := range f.NodeNames() {
		f.State.Bans = append(f.State.Bans, crm.Ban{
			ID: id + "-rule", Resource: "pgsqld-clone", Node: node, Score: -crm.Infinity, Promoted: true,
		})
	}
	f.demoted()
	f.Resource.Params[metadata.RemotePrimary] = "far"
	f.Site = survey.SiteAnswer{Host: "far", Answer: leads("n1", "n2", "n3")}
	f.Site.Report.End.LSN += 100
	for n := range f.Site.Report.Standbys {
		f.Site.Report.Standbys[n].SyncState = "async"
	}
}

func (f *cluster) shownCodes() map[diagnosis.Code]diagnosis.Level {
	found := map[diagnosis.Code]diagnosis.Level{}
	for _, one := range diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool {
		return one.Shown&diagnosis.InStatus != 0
	}) {
		found[one.Code] = one.Level
	}
	return found
}

func TestAStandbySiteIsHealthy(t *testing.T) {
	f := healthy(t)
	f.standbySite()
	assert.Empty(t, f.shownCodes())
	for _, v := range diagnosis.Of(f.Survey).Nodes {
		assert.Equal(t, uint64(100), *v.LagBytes, v.Name)
		assert.True(t, f.ReadTopology().Node(v.Name).MayBePrimary(), v.Name)
	}
	f.Site.Report.UnprivilegedRole, f.Site.Report.Standbys = "replicator", nil
	assert.Empty(t, f.shownCodes(), "the other site does not say who streams from it")
}

func TestTroubleOfAStandbySite(t *testing.T) {
	f := healthy(t)
	f.standbySite()
	f.Site.Report.Standbys = f.Site.Report.Standbys[:2]
	f.report("n3", func(r *query.Report) { r.Receiver = nil })
	assert.Equal(t, map[diagnosis.Code]diagnosis.Level{"not-streaming": diagnosis.LevelError}, f.shownCodes())

	f.report("n3", func(r *query.Report) { r.End.LSN += 101 })
	assert.Contains(t, f.shownCodes(), diagnosis.Code("site-behind"))
	assert.Nil(t, diagnosis.Of(f.Survey).Nodes[2].LagBytes)

	f.Site.Err = syscall.ETIMEDOUT
	assert.Equal(t, diagnosis.LevelUnknown, f.shownCodes()[diagnosis.SiteUnreachable], "two nodes still stream")
	f.report("n1", func(r *query.Report) { r.Receiver = nil })
	f.Local.Report.Receiver = nil
	assert.Equal(t, diagnosis.LevelError, f.shownCodes()[diagnosis.SiteUnreachable])

	f.tells("diverged: left timeline 2")
	assert.Contains(t, f.shownCodes(), diagnosis.CommitsAtRisk)
}

func TestAnUndeclaredStandbySiteIsToldTheCommand(t *testing.T) {
	f := healthy(t)
	f.demoted()
	f.ByAddress = leads("n1", "n2", "n3")
	found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == "no-primary" })
	assert.Contains(t, found[0].ToDo, "pgsqlms site follow 10.77.0.100")

	f.Local, f.Others = survey.Answer{Err: errSilent}, nil // no standby streams
	for address, want := range map[string]string{"db.example.com": "db.example.com", "a,b": "HOST", "n1": "HOST"} {
		f.Address = address
		assert.Equal(t, want, diagnosis.Of(f.Survey).OutsideHost())
	}
}
