package settings

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func noteTexts(file autoConf) string { return file.notes().list().String() }

func TestNotesHaveNoHiddenValue(t *testing.T) {
	const why = `could not access file "private_b" in /srv/private/data`
	try := func(file autoConf, _ []string) error {
		if file.values()["shared_preload_libraries"] != "" {
			return &RejectedError{why}
		}
		return nil
	}
	wanted := List{
		"work_mem": "8MB", "log_directory": "/private", "ext.user": "private",
		"shared_preload_libraries": "private_a, private_b",
	}
	file, change, err := revise("", wanted, try)
	require.NoError(t, err)
	assert.NotContains(t, noteTexts(file), "private")
	assert.Contains(t, noteTexts(file), "work_mem=8MB")
	assert.Equal(t, List{"shared_preload_libraries": why}, change.Refused)

	refused, waiting := file.notes().Missing(wanted.With(List{"log_directory": "/other"}))
	assert.Equal(t, List{"shared_preload_libraries": `could not access file "private_b" in data`}, refused)
	assert.Equal(t, []string{"log_directory"}, waiting)

	_, change, _ = revise(file, wanted, try)
	assert.False(t, change.Written)
	_, change, _ = revise(file+"log_directory = 'log'\n", wanted, try)
	assert.Equal(t, []string{"log_directory"}, change.Restored)
}

func TestNotesWithValuesAreReadAndReplaced(t *testing.T) {
	wanted := List{"log_directory": "/private", "ssl_ciphers": "private"}
	file := autoConf("log_directory = '/private'\n").withNotes(Notes{
		Applied: List{"log_directory": "/private"}, refused: List{"ssl_ciphers": "private: no cipher"},
	})
	refused, waiting := file.notes().Missing(wanted)
	assert.Equal(t, List{"ssl_ciphers": "no cipher"}, refused)
	assert.Empty(t, waiting)

	file, change, err := revise(file, wanted.With(nil, "ssl_ciphers"), accept)
	require.NoError(t, err)
	assert.True(t, change.Written)
	assert.Empty(t, change.Changed)
	assert.NotContains(t, noteTexts(file), "private")
}
