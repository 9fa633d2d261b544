package site

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/commands/status"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

func siteReport(standby bool, end wal.LSN) survey.Answer {
	return survey.Answer{
		Report: query.Report{Version: "15.6", InRecovery: standby, End: wal.Position{Timeline: 2, LSN: end}},
	}
}

func (f *siteFacts) change(node string, change func(*query.Report)) {
	if node == f.Node {
		change(&f.Local.Report)
		return
	}
	other := f.Others[node]
	change(&other.Report)
	f.Others[node] = other
}

// lostSite is a standby site whose other site does not answer. n2 has the most WAL, and then n3.
func lostSite(t *testing.T, constraints string) siteFacts {
	text, err := os.ReadFile(commandtest.CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	f := siteFacts{Survey: commandtest.HealthyCluster(t), following: map[string]maybe.Result[Following]{}}
	f.CIB, err = crm.ParseCIB(strings.Replace(string(text), "</constraints>",
		constraints+`<rsc_location id="`+crm.SiteBanID("pgsqld-clone")+
			`" rsc="pgsqld-clone"><rule><expression value="far"/></rule></rsc_location></constraints>`, 1))
	require.NoError(t, err)
	f.Resource.Params[metadata.RemotePrimary] = "far"
	commandtest.EachInstance(&f.Survey, "pgsqld", func(i *crm.Instance) { i.Role = crm.RoleUnpromoted })
	f.Node, f.Local = "n1", siteReport(true, 0x100)
	f.Others = map[string]survey.Answer{"n2": siteReport(true, 0x300), "n3": siteReport(true, 0x200)}
	f.Site = survey.SiteAnswer{Host: "far", Err: syscall.ECONNREFUSED}
	f.ByAddress = f.Site.Answer
	return f
}

func siteSays(plan sitePlan) string {
	return strings.Join(strings.Fields((&View{sitePlan: plan}).PlanText(console.Style{})), " ")
}

func TestSitePromoteRefusesWhileTheOtherSiteMayHaveAPrimary(t *testing.T) {
	streams := func(r *query.Report) { r.Receiver = &query.ReceiverReport{Status: "streaming", Host: "far"} }
	for name, change := range map[string]func(*siteFacts){
		"it answers":           func(f *siteFacts) { f.Site.Answer = siteReport(false, 0x400) },
		"it refuses the login": func(f *siteFacts) { f.Site.Err = commandtest.ErrPgHba },
		"it cannot be asked":   func(f *siteFacts) { f.Site.Err = survey.ErrNoConninfo },
		"a node streams":       func(f *siteFacts) { f.change("n3", streams) },
		"its standby is mute": func(f *siteFacts) {
			f.Site.Answer = siteReport(true, 0x400)
			f.Site.Report.UnprivilegedRole = "r"
		},
		"its standby has a WAL": func(f *siteFacts) {
			f.Site.Answer = siteReport(true, 0x400)
			streams(&f.Site.Report)
		},
	} {
		f := lostSite(t, "")
		require.False(t, planSite(f, siteOptions{}).Refused, siteSays(planSite(f, siteOptions{})))
		change(&f)
		assert.True(t, planSite(f, siteOptions{}).Refused, name)
		assert.False(t, planSite(f, siteOptions{force: true}).Refused, name)
	}
}

func TestSitePromoteIgnoresAConnectionToTheDemotedPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		lsn, shutdown    wal.LSN
		primary, refused bool
	}{
		"after site follow":         {lsn: 0x300, shutdown: 0x300},
		"without --lsn":             {shutdown: 0x300, refused: true},
		"an idle primary":           {lsn: 0x300, refused: true},
		"WAL after the shutdown":    {lsn: 0x100, shutdown: 0x100, refused: true},
		"an earlier shutdown":       {lsn: 0x300, shutdown: 0x100, refused: true},
		"a primary answers by then": {lsn: 0x300, shutdown: 0x300, primary: true, refused: true},
	} {
		f := lostSite(t, "")
		f.shutdown = c.shutdown
		f.change("n2", func(r *query.Report) { r.Receiver = &query.ReceiverReport{Status: "streaming", Host: "far"} })
		if c.primary {
			f.Site.Answer = siteReport(false, 0x400)
		}
		assert.Equal(t, c.refused, planSite(f, siteOptions{lsn: c.lsn}).Refused, name)
	}
}

func TestSitePromoteChoosesAndSaysWhatMayBeLost(t *testing.T) {
	f := lostSite(t, "")
	assert.Equal(t, "n2", planSite(f, siteOptions{}).Target)
	assert.Equal(t, []string{"what the other site has written after 0/300"}, planSite(f, siteOptions{}).Lost)
	assert.Empty(t, planSite(f, siteOptions{lsn: 0x300}).Lost)
	assert.True(t, planSite(f, siteOptions{lsn: 0x301, force: true}).Refused)

	f.Others["n2"] = commandtest.NoAnswer(syscall.ECONNREFUSED)
	assert.Contains(t, siteSays(planSite(f, siteOptions{})), "what only n2 has received")
	f.State.Quorum = false
	assert.True(t, planSite(f, siteOptions{force: true}).Refused)

	f = lostSite(t, `<rsc_location id="never" rsc="pgsqld-clone" node="n2" role="Promoted" score="-INFINITY"/>`)
	assert.Equal(t, "n3", planSite(f, siteOptions{}).Target)
	assert.Contains(t, siteSays(planSite(f, siteOptions{})), "if n3 cannot fetch it from there")
	assert.True(t, planSite(f, siteOptions{lsn: 0x300}).Refused, "only n2 has it all")
}

func TestSitePromoteNamesALossThatWasNotConfirmed(t *testing.T) {
	f := lostSite(t, "")
	agreed := planSite(f, siteOptions{})
	assert.Empty(t, agreed.since(agreed))
	f.Others["n2"] = commandtest.NoAnswer(syscall.ECONNREFUSED)
	assert.Contains(t, planSite(f, siteOptions{}).since(agreed), "more may be lost: what only n2 has received")
}

func TestSiteFollowPlan(t *testing.T) {
	at := wal.LSN(1)
	outsider := func(replay *wal.LSN) func(*siteFacts) {
		return func(f *siteFacts) {
			f.change("n1", func(r *query.Report) {
				r.Standbys = append(r.Standbys, query.StandbyReport{
					ApplicationName: "b1", State: "streaming", Replay: replay,
				})
			})
		}
	}
	listing := func(list string) func(*siteFacts) {
		return func(f *siteFacts) { f.Site.Answer = siteReport(false, 1); f.Site.Report.SynchronousStandbyNames = list }
	}
	for says, c := range map[string]struct {
		address string
		change  func(*siteFacts)
		refused bool
	}{
		"stream from n1: b1": {"far", outsider(&at), false},
		"no standby outside": {"far", outsider(nil), true},
		"is known to stream from n1": {"far", func(f *siteFacts) {
			outsider(&at)(f)
			f.change("n1", func(r *query.Report) { r.Standbys[len(r.Standbys)-1].Logical = true })
		}, true},
		"both sites have a primary": {"far", func(f *siteFacts) { f.Site.Answer = siteReport(false, 1) }, false},
		"matches n2: a failover":    {"far", listing("ANY 1 (b2, N2)"), true},
		"matches n1, n2, n3":        {"far", listing("*"), true},
		"a primary answers at far":  {"far", listing("ANY 1 (b2, b3)"), false},
		"is not of this cluster": {"far", func(f *siteFacts) {
			outsider(&at)(f)
			f.Site.Err = survey.ErrOtherCluster
		}, true},
		"N2 belongs to this cluster":  {"far,N2", outsider(&at), true},
		".100 belongs to this cluste": {"10.77.0.100", outsider(&at), true},
		"found a password": {"far", func(f *siteFacts) {
			outsider(&at)(f)
			f.following = map[string]maybe.Result[Following]{
				"n2": maybe.Answered(Following{Obstacle: conninfo.ErrInlineSecret}),
			}
		}, true},
	} {
		f := siteFacts{Survey: commandtest.HealthyCluster(t)}
		f.Site = survey.SiteAnswer{Host: "far", Err: syscall.ECONNREFUSED}
		c.change(&f)
		plan := planSite(f, siteOptions{address: c.address})
		assert.Equal(t, c.refused, plan.Refused, says)
		assert.Contains(t, siteSays(plan), says)
	}
}

// The other site streams from this one, so nothing but the identity of a host keeps the primary.
func TestSiteFollowTellsThisClusterFromAnother(t *testing.T) {
	silent, own := commandtest.NoAnswer(syscall.ECONNREFUSED),
		commandtest.NoAnswer(fmt.Errorf("%w: it is the instance on n3", survey.ErrOwnServer))
	for says, c := range map[string]struct {
		host                     string
		answer                   survey.Answer
		mute                     string // a node that does not answer
		refused, refusedIfForced bool
	}{
		"vip belongs to this cluster":     {"vip", silent, "", true, true},
		"::ffff:a4d:64 belongs to this":   {"::ffff:a4d:64", silent, "", true, true},
		"2001:DB8:0::03 belongs to this":  {"2001:DB8:0::03", silent, "", true, true},
		"proxy: the server there belongs": {"proxy", own, "", true, true},
		"ring1 is an address of one of":   {"ring1", silent, "", true, false},
		"whether typo belongs to this cluster": {"typo",
			commandtest.NoAnswer(&net.DNSError{Err: "no such host", Name: "typo"}), "", true, false},
		"whether closed belongs to this cluster": {"closed", commandtest.NoAnswer(commandtest.ErrPgHba), "",
			true, false},
		"compared with the instance on n3": {"b2", siteReport(true, 1), "n3", true, false},
		"compared with the instance on n1": {"b2", siteReport(false, 1), "n1", true, false},
		"a primary answers at b2":          {"b2", siteReport(false, 1), "n3", false, false},
		"a primary answers at ring1":       {"ring1", siteReport(false, 1), "", false, false},
		"stream from n1: b1":               {"b2", silent, "", false, false},
	} {
		f := siteFacts{Survey: commandtest.HealthyCluster(t), furtherAddresses: []string{"192.0.2.3"}}
		f.Resolved = survey.Resolved{
			"vip": commandtest.ResolvesTo("10.77.0.100"), "n3": commandtest.ResolvesTo("2001:db8::3"),
			"ring1": commandtest.ResolvesTo("192.0.2.3"),
		}
		f.change("n1", func(r *query.Report) {
			r.Standbys = append(r.Standbys, query.StandbyReport{
				ApplicationName: "b1", State: "streaming", Replay: new(wal.LSN(1)),
			})
		})
		if c.mute != "" {
			f.Others[c.mute] = commandtest.NoAnswer(commandtest.ErrPgHba)
		}
		f.hosts = []survey.SiteAnswer{{Host: "b1", Answer: silent}, {Host: c.host, Answer: c.answer}}
		f.Site = survey.MostTelling(f.hosts)
		plan := planSite(f, siteOptions{address: "b1," + c.host})
		assert.Contains(t, siteSays(plan), says)
		assert.Equal(t, c.refused, plan.Refused, says)
		assert.Equal(t, c.refusedIfForced, planSite(f, siteOptions{address: "b1," + c.host, force: true}).Refused, says)
	}
}

func TestSitePromoteFindsOutWhetherTheOtherSiteStreamsFromThisOne(t *testing.T) {
	for _, sender := range []string{"n2", "192.0.2.2"} {
		f := lostSite(t, "")
		f.Resolved = survey.Resolved{"n2": commandtest.ResolvesTo("192.0.2.2")}
		f.Site.Answer = siteReport(true, 0x300)
		f.Site.Report.Receiver = &query.ReceiverReport{Status: "streaming", Host: sender}
		assert.True(t, planSite(f, siteOptions{}).Refused, "%s is another server there", sender)
		f.change("n2", func(r *query.Report) {
			r.Standbys = []query.StandbyReport{
				{ApplicationName: "b1", State: "streaming", Replay: new(wal.LSN(0x300))},
			}
		})
		assert.False(t, planSite(f, siteOptions{}).Refused, sender)
	}
}

func TestSiteFollowNamesTheEndOfWALOnlyIfNoNodeMayHaveMore(t *testing.T) {
	f := lostSite(t, "")
	after := func(demoted string) *View {
		v := &View{From: demoted}
		v.note(diagnosis.Of(f.Survey))
		return v
	}
	assert.Equal(t, "0/300", after("").End)
	f.Others["n3"] = commandtest.NoAnswer(syscall.ECONNREFUSED)
	assert.Equal(t, "0/300", after("n2").End, "the demoted primary has everything")
	for _, demoted := range []string{"", "n3"} {
		assert.Empty(t, after(demoted).End)
		assert.Contains(t, after(demoted).ToDo, "start PostgreSQL on n3")
	}
}

func TestSiteFollowWaitsForANodeThatOnlyTheDemotedPrimaryLists(t *testing.T) {
	f, at := lostSite(t, ""), new(wal.LSN(0x100))
	rows := []query.StandbyReport{
		{ApplicationName: "n2", State: "streaming", Write: at, Flush: at, Replay: at},
	}
	f.Site.Answer, f.Others["n2"] = siteReport(false, 0x400), commandtest.NoAnswer(syscall.ETIMEDOUT)
	f.Local.Report.Standbys = rows
	assert.Contains(t, notFollowing(diagnosis.Of(f.Survey)), "n2")
	f.Site.Report.Standbys = rows
	assert.NotContains(t, notFollowing(diagnosis.Of(f.Survey)), "n2")
}

func TestAnInterruptedChangeOfSitesGoesOn(t *testing.T) {
	f := lostSite(t, "")
	assert.True(t, planSite(f, siteOptions{address: "far"}).Done)
	delete(f.Resource.Params, metadata.RemotePrimary)
	assert.NotEmpty(t, planSite(f, siteOptions{address: "far"}).Steps)
	assert.NotEmpty(t, planSite(f, siteOptions{}).Steps)
	f.Site.Answer = siteReport(false, 0x400)
	assert.True(t, planSite(f, siteOptions{}).Refused, "the other site is asked again")
	assert.True(t, planSite(siteFacts{Survey: commandtest.HealthyCluster(t)}, siteOptions{}).Done)
}

func TestABrokenLinkIsCritical(t *testing.T) {
	d := diagnosis.Of(lostSite(t, "").Survey)
	code, said := status.NagiosVerdict(d, status.ViewOf(d))
	assert.Equal(t, cli.NagiosCritical, code)
	assert.Contains(t, said, "standby of the site at far, lag not known")
	assert.Contains(t, status.PrometheusText(d, status.ViewOf(d), "v1"), `pgsqlms_standby_site{resource="pgsqld"} 1`)
}

func TestSiteAddress(t *testing.T) {
	for _, address := range []string{"b1", "B1.example.com,b2", "198.51.100.10", "2001:db8::1"} {
		assert.True(t, isSiteAddress(address), address)
	}
	for _, address := range []string{
		"b1,", "b1:5433", "host=b1 password=x", "postgres://u:x@b1", "/tmp", "-b", "b 1", "fe80::1%x'y",
	} {
		assert.False(t, isSiteAddress(address), address)
	}
}

// attrd answers before it has set a value. A promotion without that attribute would begin a timeline that an absent
// node may have.
func TestSitePromoteKeepsTheConstraintUntilTheTakeoverIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := commandtest.FakeTools{T: t, Dir: t.TempDir()}
		for _, tool := range []string{"attrd_updater", "cibadmin", "crm_attribute"} {
			w.Tool(tool, "true")
		}
		r := siteChanger{
			Runner: procedure.NewRunner(&cli.Call{Now: time.Now}), found: commandtest.Situation(t, "healthy"),
		}
		r.s.Cluster = crm.New(w.Dir, nil)
		require.ErrorContains(t, r.nominate(t.Context()), "the attribute takeover-pgsqld was not set on all nodes")
		calls, err := os.ReadFile(w.Dir + "/calls")
		require.NoError(t, err)
		assert.NotContains(t, string(calls), "rsc_location")
	})
}

func TestSitePromoteRaisesAdminEpochBeforeItLeavesTheSite(t *testing.T) {
	w := commandtest.FakeTools{T: t, Dir: t.TempDir()}
	w.Tool("cibadmin", "true")
	w.Tool("crm_resource", "false")
	r := siteChanger{Runner: procedure.NewRunner(&cli.Call{Now: time.Now}), found: commandtest.Situation(t, "healthy")}
	r.s.Cluster = crm.New(w.Dir, nil)
	require.Error(t, r.leaveSite(t.Context()))
	assert.Regexp(t, `(?s)admin_epoch\+\+.*remote_primary`, w.Calls())
}

func TestSitePlansNameUnloggedTables(t *testing.T) {
	const loss = `the change of sites empties 1 unlogged relation: "app.public.import"`
	standby, active := lostSite(t, ""), siteFacts{Survey: commandtest.HealthyCluster(t)}
	standby.Unlogged = maybe.Answered(commandtest.UnloggedTables("import"))
	active.Unlogged, active.Site = standby.Unlogged, standby.Site
	for _, plan := range []sitePlan{
		planSite(standby, siteOptions{}), planSite(active, siteOptions{address: "far", force: true}),
	} {
		assert.Contains(t, siteSays(plan), loss)
		assert.NotNil(t, plan.Unlogged)
		assert.Contains(t, plan.loss, "app.public.import")
	}
	assert.Nil(t, planSite(standby, siteOptions{address: "other", force: true}).Unlogged, "it stays a standby site")
}

func TestASiteWithOtherDataIsNotToBePromoted(t *testing.T) {
	f := lostSite(t, "")
	f.Site.Err = survey.ErrOtherCluster
	var v View
	v.note(diagnosis.Of(f.Survey))
	assert.Contains(t, v.ToDo, "replace the data")
	assert.Empty(t, v.End)
}
