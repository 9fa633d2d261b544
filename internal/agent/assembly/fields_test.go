package assembly_test

import (
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
)

// The sections share one JSON object. Package json silently drops two fields with the same key, and ignores case when
// it reads.
func TestEachFieldOfTheStateHasItsOwnKey(t *testing.T) {
	owners := map[string]string{}
	var check func(section reflect.Type)
	check = func(section reflect.Type) {
		for field := range section.Fields() {
			if field.Anonymous {
				check(field.Type)
				continue
			}
			name := section.String() + "." + field.Name
			key, _, _ := strings.Cut(strings.ToLower(field.Tag.Get("json")), ",")
			require.NotEmpty(t, key, name)
			require.Empty(t, owners[key], "%s has the same key", name)
			owners[key] = name
		}
	}
	check(reflect.TypeFor[assembly.ActionState]())

	empty, err := json.Marshal(assembly.ActionState{})
	require.NoError(t, err)
	require.JSONEq(t, "{}", string(empty), "fields that are not set are left out")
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
	emptied := assembly.ActionState{CreatedAt: agenttest.ReadState(a.StateFile()).CreatedAt}
	require.NoError(t, a.StateFile().Replace(emptied))
	before, err := os.Stat(a.StateFile().Path)
	require.NoError(t, err)
	require.NoError(t, a.WriteState())
	after, err := os.Stat(a.StateFile().Path)
	require.NoError(t, err)
	require.True(t, os.SameFile(before, after))
	a.Remember(func(m *assembly.ActionState) { m.Verified = at.Add(1) })
	require.NoError(t, a.WriteState())
	require.NotZero(t, agenttest.ReadState(a.StateFile()).Verified)
}
