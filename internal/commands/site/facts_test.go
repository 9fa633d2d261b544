package site

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/survey"
)

func TestFurtherAddresses(t *testing.T) {
	conf := filepath.Join(t.TempDir(), "corosync.conf")
	require.NoError(t, os.WriteFile(conf,
		[]byte("node {\n ring0_addr: 192.0.2.1\n ring1_addr: 2001:db8::1\n # ring2_addr: 192.0.2.9\n}\n"), 0o600))
	found, err := furtherAddresses(survey.Surveyor{CorosyncFile: conf})
	require.NoError(t, err)
	assert.Subset(t, found, []string{"192.0.2.1", "2001:db8::1", "127.0.0.1"})
	assert.NotContains(t, found, "192.0.2.9")
}
