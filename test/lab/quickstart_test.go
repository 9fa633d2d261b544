package lab

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The published figures are measured in a patient lab. A new user gets them only as long as the manual setup sets the
// same.
func TestQuickStartsSetWhatIsMeasured(t *testing.T) {
	c := Config{Agent: "/pgsqlms", Patient: true}.withDefaults()
	nodes := nodesOf(3)
	const forThirdNode = 650 * time.Millisecond // Corosync's default token_coefficient, which the manual turns off
	require.Empty(t, tokenCoefficient(c))
	c.Token += forThirdNode
	measured := corosyncConf(c, nodes) + "token_coefficient=0\n" + pgConf(c, treeFacts{PostgreSQL: 15}, nodes, nodes[0])
	for _, op := range c.Ops {
		if op.Name == "monitor" {
			measured += fmt.Sprintf("op monitor interval=%s timeout=%s role=%s\n", op.Interval, op.Timeout, op.Role)
		}
	}
	page, err := os.ReadFile("../../docs/manual-setup.md")
	require.NoError(t, err)
	assert.Equal(t, timings(measured), timings(forVirtualMachines.ReplaceAllString(string(page), "")))
	assert.Equal(t, strings.Count(string(page), "notify=true"),
		strings.Count(string(page), "notify=true resource-stickiness="+cloneStickiness+"\n"))
	assert.Len(t, timings(measured), 6, "two for the token, two monitors, and two settings of a standby's connection")
}

var (
	timing = regexp.MustCompile(
		`\b(token\w*|consensus|wal_\w+_(?:timeout|interval)|keepalives_\w+)(?:: | = |=)'?(\w+)`)
	forVirtualMachines = regexp.MustCompile("\\[`token=\\d+`]") // a link in the text
	monitor            = regexp.MustCompile(`op monitor interval=\w+ timeout=\w+ role=\w+`)
)

// timings are the settings in a text that decide how soon a fault is noticed and a standby is back.
func timings(text string) map[string]bool {
	found := map[string]bool{}
	for _, m := range timing.FindAllStringSubmatch(text, -1) {
		found[m[1]+"="+m[2]] = true
	}
	for _, op := range monitor.FindAllString(text, -1) {
		found[op] = true
	}
	return found
}
