package assembly_test

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
)

// Released agents read and write the state file with package json alone.
func TestTheStateFileIsWhatPackageJSONWrites(t *testing.T) {
	for seed := range uint64(50) {
		var m assembly.ActionState
		fill(reflect.ValueOf(&m).Elem(), rand.New(rand.NewPCG(seed, 0)))
		want, err := json.Marshal(m)
		require.NoError(t, err)

		a, _ := agenttest.New(nil)
		a.UseRunDir(t.TempDir())
		a.Remember(func(now *assembly.ActionState) { *now = m })
		require.NoError(t, a.WriteState())
		written, err := os.ReadFile(a.StateFile().Path)
		require.NoError(t, err)
		require.JSONEq(t, string(want), string(written), "seed %d", seed)

		var read assembly.ActionState
		require.NoError(t, json.Unmarshal(want, &read))
		require.Equal(t, read, agenttest.ReadState(a.StateFile()), "seed %d", seed)
	}
}

// fill sets about half of the exported fields.
func fill(v reflect.Value, r *rand.Rand) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf([]time.Time{{}, time.Unix(r.Int64N(1<<31), 0).UTC()}[r.IntN(2)]))
	case v.Kind() == reflect.Struct:
		for n := range v.NumField() {
			fill(v.Field(n), r)
		}
	case r.IntN(2) == 0:
	default:
		set(v, r)
	}
}

func set(v reflect.Value, r *rand.Rand) {
	switch {
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(`<"é>`)
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), r)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(3), 2))
		for n := range v.Len() {
			fill(v.Index(n), r)
		}
	case v.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, r)
		fill(value, r)
		v.SetMapIndex(key, value)
	}
}

// A healthy monitor notes the same again. Writing the file for that took a tenth of its CPU time.
func TestAStateThatMeansTheSameIsNotWritten(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	at := time.Unix(1800000000, 0).UTC()
	a.Remember(func(m *assembly.ActionState) { m.Verified = at })
	a.Next()
	a.Remember(func(m *assembly.ActionState) {
		m.Verified, m.Scores = at.In(time.FixedZone("", 3600)), map[string]int{}
	})
	a.StateFile().Remove()
	require.NoError(t, a.WriteState())
	require.NoFileExists(t, a.StateFile().Path)
	a.Remember(func(m *assembly.ActionState) { m.Verified = at.Add(1) })
	require.NoError(t, a.WriteState())
	require.FileExists(t, a.StateFile().Path)
}
