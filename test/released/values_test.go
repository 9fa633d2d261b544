package released

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
)

// testdata/json has the golden files of 0.5.0: its JSON for captured clusters. The newest has the same values for them.
func TestNoValueIsLost(t *testing.T) {
	for _, file := range samples(t, "testdata/json/*/*.json") {
		golden := filepath.Join(top, "internal/commands/testdata", strings.TrimPrefix(file, "testdata/json"))
		found, err := Lost([]byte(setuptest.ContentOf(t, file)), []byte(setuptest.ContentOf(t, golden)))
		require.NoError(t, err)
		assert.Empty(t, found, file)
	}
}

func TestWhatCountsAsLost(t *testing.T) {
	for _, c := range []struct {
		older, newest string
		lost          bool
	}{
		{`{"a":{"n1":1}}`, `{"a":null}`, true},
		{`{"a":{"n1":1}}`, `{"a":{}}`, true},
		{`{"a":"x"}`, `{"a":"y"}`, true},
		{`{"a":true}`, `{"a":false}`, true},
		{`{"a":null}`, `{}`, true},
		{`{"a":[]}`, `{"a":null}`, true},
		{`{"a":[1,1]}`, `{"a":[1]}`, true},
		{`{"text":"x"}`, `{"text":""}`, true},
		{`{"seconds":1}`, `{"seconds":null}`, true},
		{`{"steps":[1]}`, `{"steps":[]}`, true},
		{`{"a":null}`, `{"a":1,"b":2}`, false},
		{`{"a":[{"b":1},{"b":2}]}`, `{"a":[{"b":3},{"b":2},{"b":1}]}`, false},
		{`{"text":"x","seconds":1}`, `{"text":"y","seconds":2}`, false},
	} {
		found, err := Lost([]byte(c.older), []byte(c.newest))
		require.NoError(t, err)
		assert.Equal(t, c.lost, len(found) > 0, "%v: %v", c, found)
	}
}
