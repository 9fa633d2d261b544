//go:build lab && cookbook

package pages

import (
	"testing"

	"pgsqlms/test/lab"
)

func TestConfiguration(t *testing.T) {
	r := newReader(t, "s", lab.Config{Sync: true})
	r.firstIsPrimary()
	r.try("configuration.md")
}
