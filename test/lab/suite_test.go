package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheNodesRunTheMachinesDebian(t *testing.T) {
	assert.Equal(t, "trixie", suiteIn("VERSION_CODENAME=trixie\nID=debian\n"))
	assert.Empty(t, suiteIn("VERSION_CODENAME=noble\nID=ubuntu\nID_LIKE=debian\n"))
	assert.Empty(t, suiteIn("ID=debian\n"))
	t.Setenv("PGSQLMS_SUITE", "bullseye")
	assert.Equal(t, "bullseye", DefaultSuite())
}
