package rejoin

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/datadir"
)

// The files of a newer PostgreSQL may hold more WAL than was read, so a re-clone does not promise that nothing is lost.
func TestRejoinDoesNotTrustTheFilesOfANewerVersion(t *testing.T) {
	for major, lost := range map[int]string{
		datadir.NewestMajor: "the primary has all that is here", datadir.NewestMajor + 1: "could not be compared",
	} {
		f := divergedFacts(t)
		f.Upstream.Divergence = nil
		f.Programs, f.Data, f.Upstream.Major = major, major, major
		assert.Contains(t, planRejoin(f, rejoinOptions{clone: true}).Lost, lost)
	}
}
