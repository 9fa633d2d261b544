package check

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestIsManual(t *testing.T) {
	for text, want := range map[string]bool{
		"# auto: start\n# manual: do not\n\nauto\n": false, "# auto\n\n manual # by Pacemaker\n": true,
		"disabled": true, "": false,
	} {
		assert.Equal(t, want, isManual(text), text)
	}
}
