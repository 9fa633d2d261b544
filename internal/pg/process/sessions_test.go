package process

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestBusySessions(t *testing.T) {
	for title, want := range map[string]bool{
		"postgres: 15/main: shop shop 192.0.2.1(4711) idle in transaction\x00\x00": true,
		"postgres: shop shop [local] SELECT waiting":                               true,
		"postgres: startup shop [local] SELECT":                                    true,
		"postgres: shop shop [local] idle\x00":                                     false,
		"postgres: postgres postgres [local] startup waiting":                      false,
		"postgres: postgres postgres [local] authentication":                       false,
		"postgres: shop shop [local] ":                                             false,
		"postgres: walsender replicator 192.0.2.2(4711) streaming 0/3000060":       false,
		"postgres: startup recovering 000000010000000000000003 waiting":            false,
		"postgres: checkpointer ":                                                  false,
		"sh\x00-c\x00f() cp":                                                       false,
	} {
		assert.Equal(t, want, isBusySession(title), "%q", title)
	}
}
