package hostlist_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/hostlist"
)

func TestOnlyHostsThatCanBeChangedAloneAreAList(t *testing.T) {
	assert.Equal(t, []string{"a", "b"}, hostlist.In("host=a,b port=5432 sslmode=require"))
	for _, value := range []string{
		"", "service=ha", "host=a,b port=5432,5433", "host=a hostaddr=192.0.2.1", "host=a password=x",
		"host=a sslpassword=x",
	} {
		assert.Empty(t, hostlist.In(value), value)
	}
}
