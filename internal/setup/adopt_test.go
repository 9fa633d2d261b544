package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestANewDataDirectoryKeepsTheOtherStartOptions(t *testing.T) {
	for options, want := range map[string]string{
		"": "", "-c 'config_file=/a b'": "", "-N 5 --config-file=/a -i": "-N 5 -i", "-cconfig_file=/a -c 'x=1 2'": "-c 'x=1 2'",
	} {
		got, err := withoutConfigFile(options)
		require.NoError(t, err)
		assert.Equal(t, want, got)
	}
}
