package diagnosis_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
)

func (f *cluster) renamed(name string) {
	f.member("n3", func(n *crm.Node) { n.Name = name })
	f.cib = strings.ReplaceAll(f.cib, `"n3"`, `"`+name+`"`)
	f.write("", "")
}

func TestANameThatPostgreSQLChanges(t *testing.T) {
	for name, says := range map[string]string{
		strings.Repeat("n", 63): "", strings.Repeat("n", 64): "64 bytes to 63", "köln": "replaces",
	} {
		f := healthy(t)
		f.renamed(name)
		found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == "node-name" })
		if says == "" {
			assert.Empty(t, found)
		} else if assert.Len(t, found, 1, name) {
			assert.Contains(t, found[0].Found, says)
			assert.Equal(t, name, found[0].Node)
		}
	}
}
