package pages

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheREADMEShowsWhatStatusPrints(t *testing.T) {
	want := "# pgsqlms status\n" + sampleOutput(t, "status/healthy")
	assert.Equal(t, want, blockUnder(read(t, "README.md"), "A running cluster"),
		"copy the golden file into README.md")
}
