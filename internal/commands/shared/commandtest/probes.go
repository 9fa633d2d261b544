package commandtest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/maybe"
)

var ErrProbe = errors.New("the probe has failed")

func isProbe(t reflect.Type) bool {
	return t == reflect.TypeFor[error]() || t.PkgPath() == reflect.TypeFor[maybe.Result[bool]]().PkgPath()
}

// settableField returns an unexported field of a maybe.Result in a form that can be set.
func settableField(result reflect.Value, name string) reflect.Value {
	f := result.FieldByName(name)
	return reflect.NewAt(f.Type(), unsafe.Pointer(f.UnsafeAddr())).Elem()
}

// HasProbes reports whether a type is a probe, or has one in it.
func HasProbes(t reflect.Type) bool {
	switch {
	case isProbe(t):
		return true
	case t.Kind() == reflect.Map, t.Kind() == reflect.Slice:
		return HasProbes(t.Elem())
	case t.Kind() == reflect.Struct:
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
			return f.IsExported() && HasProbes(f.Type)
		})
	}
	return false
}

// eachProbe visits every error and every maybe.Result in a value, however deep.
func eachProbe(t *testing.T, v reflect.Value, path string, visit func(path string, found reflect.Value)) {
	switch {
	case !HasProbes(v.Type()):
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

// WithEachProbeFailed returns copies of some facts, each with one failed probe, by that probe's path.
func WithEachProbeFailed[F any](t *testing.T, well func(*testing.T) F) map[string]F {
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
			v.Set(reflect.ValueOf(ErrProbe))
		})
		all[path] = f
	})
	return all
}

// FullSurvey returns the survey of a healthy cluster in which every probe has an answer.
func FullSurvey(t *testing.T) survey.Survey {
	f := Situation(t, "healthy")
	WithWaits(&f)
	return f
}

// NotNeeded are the probes that are not asked in that cluster, or whose answer nothing there depends on.
var NotNeeded = map[string]string{
	"Site.Err":                  "only a standby site asks it; see TestTroubleOfAStandbySite",
	"Stored":                    "only a forecast asks it, and names it as unknown",
	"Site.Report.Backlog":       "the other site reports its own archiving",
	"Resolved[n1]":              "the query of that host fails too, and is reported",
	"ProcessesErr":              "asked only after Local has failed",
	"HasBackup":                 "asked only after Local has failed",
	"ControlErr":                "asked only after Local has failed",
	"ByAddress.Err":             "stands in for the primary's entry of Others",
	"ByAddress.Report.Backlog":  "stands in for the primary's entry of Others",
	"Local.Report.Backlog":      "asked only of a primary",
	"Others[n3].Report.Backlog": "asked only of a primary",
	"Repair.Source.SlotsErr":    "matters to a rejoin only",
	"OutsiderWAL[barman]":       "asked only with sync_outsiders, see TestTheDeclarationOfAnOutsiderIsTried",
	"Statuses":                  "the CIB has the same in brief",
	"Readiness.Needs":           "asked only if the nodes differ, see TestEachCondition",
	"SBD":                       "without it, a forecast goes by the fence devices, and check reads the file itself",
	"Qdevice":                   "asked only of two nodes with watchdogs, see TestFencingByWatchdog",
	"Quorum":                    "asked only of two nodes, see TestCheckOfTwoNodes",
}

func NotOK(all diagnosis.Findings) diagnosis.Findings {
	return slices.DeleteFunc(slices.Clone(all), func(f diagnosis.Finding) bool { return f.Level == diagnosis.LevelOK })
}
