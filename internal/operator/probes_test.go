package operator

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/readiness"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	fetched "pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/probe"
	"pgsqlms/internal/survey"
	"pgsqlms/metadata"
)

var errProbe = errors.New("the probe has failed")

func isProbe(t reflect.Type) bool {
	return t == reflect.TypeFor[error]() || t.PkgPath() == reflect.TypeFor[probe.Result[bool]]().PkgPath()
}

// settableField returns an unexported field of a probe.Result in a form that can be set.
func settableField(result reflect.Value, name string) reflect.Value {
	f := result.FieldByName(name)
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}

// hasProbes reports whether a type is a probe, or has one in it.
func hasProbes(t reflect.Type) bool {
	switch {
	case isProbe(t):
		return true
	case t.Kind() == reflect.Map, t.Kind() == reflect.Slice:
		return hasProbes(t.Elem())
	case t.Kind() == reflect.Struct:
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool { return f.IsExported() && hasProbes(f.Type) })
	}
	return false
}

// eachProbe visits every error and every probe.Result in a value, however deep.
func eachProbe(t *testing.T, v reflect.Value, path string, visit func(path string, found reflect.Value)) {
	switch {
	case !hasProbes(v.Type()):
	case isProbe(v.Type()):
		if v.Kind() == reflect.Struct {
			eachProbe(t, settableField(v, "value"), path, visit)
		}
		visit(strings.TrimPrefix(path, "."), v)
	case v.Kind() == reflect.Map:
		require.NotZero(t, v.Len(), "%s has probes in it: give the test's cluster an entry there", path)
		for _, key := range v.MapKeys() {
			one := reflect.New(v.Type().Elem()).Elem()
			one.Set(v.MapIndex(key))
			eachProbe(t, one, fmt.Sprintf("%s[%s]", path, key), visit)
			v.SetMapIndex(key, one)
		}
	case v.Kind() == reflect.Slice:
		require.NotZero(t, v.Len(), "%s has probes in it: give the test's cluster an entry there", path)
		eachProbe(t, v.Index(0), path+"[0]", visit)
	default:
		for n := range v.NumField() {
			switch f := v.Type().Field(n); {
			case f.Anonymous:
				eachProbe(t, v.Field(n), path, visit)
			case f.IsExported():
				eachProbe(t, v.Field(n), path+"."+f.Name, visit)
			}
		}
	}
}

// withEachProbeFailed returns copies of some facts, each with one failed probe, by that probe's path.
func withEachProbeFailed[F any](t *testing.T, well func(*testing.T) F) map[string]F {
	all, sample := map[string]F{}, well(t)
	eachProbe(t, reflect.ValueOf(&sample).Elem(), "", func(path string, _ reflect.Value) {
		f := well(t)
		eachProbe(t, reflect.ValueOf(&f).Elem(), "", func(other string, v reflect.Value) {
			if other != path {
				return
			}
			if v.SetZero(); v.Kind() == reflect.Struct {
				v = settableField(v, "err")
			}
			v.Set(reflect.ValueOf(errProbe))
		})
		all[path] = f
	})
	return all
}

func withWaits(f *survey.Survey) {
	f.Resolved = survey.Resolved{"n1": resolvesTo("10.77.0.11")}
	f.Waits = map[string]probe.Result[pg.Waits]{}
	f.Configurations = map[string]probe.Result[settings.Snapshot]{}
	f.Readiness.Locales = map[string]probe.Result[readiness.Locales]{}
	for _, node := range f.NodeNames() {
		f.Readiness.Locales[node] = probe.Answered(readiness.Locales{})
		f.Configurations[node] = probe.Answered(settings.Snapshot{Rules: probe.Answered([]settings.Rule{})})
		f.Waits[node] = probe.Answered(pg.Waits{KeepsFrom: probe.Answered("")})
	}
}

// fullSurvey returns the survey of a healthy cluster in which every probe has an answer.
func fullSurvey(t *testing.T) survey.Survey {
	f := situation(t, "healthy")
	withWaits(&f)
	return f
}

func everythingAnswered(t *testing.T) survey.CheckFacts {
	f := wellSetUp(t)
	withWaits(&f.Survey)
	f.Repair = survey.RepairNeeds{Allowed: metadata.RepairCopy, Source: pg.RewindSource{Allowed: true}, Size: probe.Answered[uint64](1)}
	f.Repair.Layout = probe.Answered(pgrejoin.Layout{Writable: true})
	f.OutsiderWAL = map[string]probe.Result[fetched.Segment]{"barman": probe.Answered(fetched.Segment{})}
	f.HealthSocket = probe.Answered(survey.HealthSocket{Enabled: true, Ports: []survey.HealthPort{{Address: "[::]:8008", Code: 200}}})
	return f
}

// notNeeded are the probes that are not asked in that cluster, or whose answer nothing there depends on.
var notNeeded = map[string]string{
	"Site.Err":                  "only a standby site asks it; see TestTroubleOfAStandbySite",
	"Site.Report.Backlog":       "the other site reports its own archiving",
	"Resolved[n1]":              "the query of that host fails too, and is reported",
	"ProcessesErr":              "asked only after Local has failed",
	"ControlErr":                "asked only after Local has failed",
	"ByAddress.Err":             "stands in for the primary's entry of Others",
	"ByAddress.Report.Backlog":  "stands in for the primary's entry of Others",
	"Local.Report.Backlog":      "asked only of a primary",
	"Others[n3].Report.Backlog": "asked only of a primary",
	"Repair.Source.SlotsErr":    "matters to a rejoin only",
	"OutsiderWAL[barman]":       "asked only with sync_outsiders, see TestTheDeclarationOfAnOutsiderIsTried",
	"Statuses":                  "the CIB has the same in brief",
	"Readiness.Needs":           "asked only if the nodes differ, see TestEachCondition",
	"Qdevice":                   "asked only of two nodes with watchdogs, see TestFencingByWatchdog",
	"Quorum":                    "asked only of two nodes, see TestCheckOfTwoNodes",
}

func notOK(all diagnosis.Findings) diagnosis.Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f diagnosis.Finding) bool { return f.Level == diagnosis.LevelOK })
}

// A command reports every failed probe without --verbose, including probes that are added later.
func TestEveryProbe(t *testing.T) {
	well := everythingAnswered(t)
	require.Contains(t, viewCheck(well).text(console.Style{}), "no error, 0 warnings")
	require.Empty(t, notOK(planSwitchover(well.Survey, "n3").Checks))

	all := withEachProbeFailed(t, everythingAnswered)
	for path := range notNeeded {
		require.Contains(t, all, path)
	}
	for path, f := range all {
		if notNeeded[path] != "" {
			continue
		}
		if path == "Next" || path == "Unlogged" { // which a check does not ask
			assert.NotEmpty(t, notOK(planSwitchover(f.Survey, "n3").Checks), path)
			continue
		}
		assert.NotContains(t, viewCheck(f).text(console.Style{}), "no error, 0 warnings",
			"%s has failed, and check does not say so: add it to unansweredConditions, or call checker.unanswered", path)
	}
}

// No output format of status says that all is well if one of its probes has failed.
func TestEveryProbeOfStatus(t *testing.T) {
	for path, f := range withEachProbeFailed(t, fullSurvey) {
		if notNeeded[path] != "" || path == "Next" || path == "Unlogged" || strings.HasPrefix(path, "Waits") || strings.HasPrefix(path, "Configurations") { // these are not asked by status
			continue
		}
		d := diagnosis.Of(f)
		v := viewStatus(d)
		code, _ := nagiosVerdict(d, v)
		assert.False(t, v.Well, path)
		assert.NotContains(t, v.text(console.Style{}), "all is well", path)
		assert.NotEqual(t, nagiosOK, code, path)
		assert.Contains(t, prometheusText(d, v, "v1"), `pgsqlms_well{resource="pgsqld"} 0`, path)
	}
}

// A switchover and a restart name each failed probe, and are refused if it guards them.
func TestEveryProbeOfAGuard(t *testing.T) {
	refuses := []string{"StateErr", "LiveCIBErr", "Others[n1].Err", "Others[n1].Report.Backlog", "Start",
		"Readiness.Published", "Readiness.OwnErr"}
	for path, f := range withEachProbeFailed(t, func(t *testing.T) survey.RestartFacts { f := restartable(t); withWaits(&f.Survey); return f }) {
		if notNeeded[path] != "" {
			continue
		}
		if path == "Versions" || path == "Next" {
			assert.True(t, planRestart(f, restartOptions{pending: true}).Refused, path)
			continue
		}
		move, restart := planSwitchover(f.Survey, "n3"), planRestart(f, restartOptions{})
		if !strings.HasPrefix(path, "Waits[n2]") && !strings.HasPrefix(path, "Configurations[n2]") { // which has no part in it
			assert.NotEmpty(t, notOK(move.Checks), path)
		}
		assert.Equal(t, slices.Contains(refuses, path) || path == "Readiness.Locales[n3]", move.Refused, path)
		assert.Equal(t, slices.Contains(refuses, path), restart.Refused, path)
	}
}

// A restart of one standby asks the primary whether commits wait for it.
func TestRestartOfAStandbyNeedsThePrimarysAnswer(t *testing.T) {
	for name, change := range map[string]func(*survey.RestartFacts){
		"refused": func(f *survey.RestartFacts) { f.Others["n1"] = noAnswer(errPgHba) },
		"blind": func(f *survey.RestartFacts) {
			changeReport(&f.Survey, "n1", func(r *pg.Report) { r.UnprivilegedRole, r.Standbys = "replicator", nil })
		},
	} {
		f := restartable(t)
		require.False(t, planRestart(f, restartOptions{nodes: []string{"n2"}}).Refused)
		change(&f)
		require.True(t, planRestart(f, restartOptions{nodes: []string{"n2"}}).Refused, name)
		if name == "refused" {
			r := restarter{v: restartView{restartPlan: restartPlan{From: "n1"}}}
			require.ErrorContains(t, r.obstacle(f.Survey, &instanceRestart{Node: "n2"}), "does not answer", "it is asked again before each restart")
		}
		require.NotContains(t, prometheusText(diagnosis.Of(f.Survey), assess(f.Survey), "v1"), "pgsqlms_writable", name)
	}
}

// If the archive is behind, a target that has not said which WAL it has is taken to lack some.
func TestSwitchoverNeedsTheTargetsAnswer(t *testing.T) {
	behind := func(t *testing.T) survey.RestartFacts {
		f := restartable(t)
		withWaits(&f.Survey)
		changeReport(&f.Survey, "n1", func(r *pg.Report) {
			r.Backlog = probe.Answered(pg.Backlog{Files: 9, Since: time.Hour, Fails: true, Oldest: "000000020000000000000017"})
		})
		return f
	}
	require.False(t, planSwitchover(behind(t).Survey, "n3").Refused)
	all := withEachProbeFailed(t, behind)
	for _, path := range []string{"Waits[n3]", "Waits[n3].KeepsFrom"} {
		require.Contains(t, all, path)
		require.True(t, planSwitchover(all[path].Survey, "n3").Refused, path)
	}
}

// A rejoin of a diverged node shows each failed probe that it depends on.
func TestEveryProbeOfARejoin(t *testing.T) {
	ofSurvey := []string{"StateErr", "LiveCIBErr", "NodeErr", "ProcessesErr", "DivergedErr"}
	unused := []string{"AskedErr", "UpstreamSQL.SlotsErr"} // the instance does not run, and has no slot
	said := func(f survey.RejoinFacts) string {
		p := planRejoin(f, rejoinOptions{})
		return fmt.Sprint(notOK(p.Checks), p.WhyClone)
	}
	for path, f := range withEachProbeFailed(t, func(t *testing.T) survey.RejoinFacts { f := divergedFacts(t); withWaits(&f.Survey); return f }) {
		field, _, _ := strings.Cut(strings.ReplaceAll(path, "[", "."), ".")
		if _, is := reflect.TypeFor[survey.Survey]().FieldByName(field); is && !slices.Contains(ofSurvey, path) || slices.Contains(unused, path) {
			continue
		}
		assert.NotEqual(t, said(divergedFacts(t)), said(f), path)
	}
}

func TestNoFailoverByARecordThatCannotBeRead(t *testing.T) {
	f := situation(t, "healthy")
	require.True(t, failoverReady(diagnosis.Of(f)))
	f.CIB.Properties[crm.PropertyName("pgsqld")] = "?"
	require.False(t, failoverReady(diagnosis.Of(f)))
}

// plainFacts are the fields that are no probes, or that have their error beside them under another name.
var plainFacts = map[reflect.Type]string{
	reflect.TypeFor[survey.Survey]():       "Taken Waited CIB FromDisk Resource Instance NoInstance",
	reflect.TypeFor[survey.CheckFacts]():   "Version AppName Hosts Sessions Database SelfTried",
	reflect.TypeFor[survey.RestartFacts](): "Version",
	reflect.TypeFor[survey.RepairNeeds]():  "Allowed InPlace Source",
}

// A plain field would read as a healthy zero when its probe fails, and the tests above would not find it.
func TestNewFactsAreProbes(t *testing.T) {
	for facts, plain := range plainFacts {
		for n := range facts.NumField() {
			f := facts.Field(n)
			_, hasErr := facts.FieldByName(f.Name + "Err")
			assert.True(t, !f.IsExported() || hasErr || hasProbes(f.Type) || slices.Contains(strings.Fields(plain), f.Name),
				"%s.%s: make it a probe.Result; if no probe fills it, add it to plainFacts", facts, f.Name)
		}
	}
}
