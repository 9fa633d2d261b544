package libpq

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNoPartOfAPasswordBecomesAHost(t *testing.T) {
	for password, refused := range map[string]bool{
		"hun@hunter2/x": false, "hun@hunter2:4711/x": false, "hun@a,hunter2/x": false, "4711/hunter2": false,
		"hun@/hunter2": false, "hun@hunter2": true, "hun/hunter2": true, "hun@hunter2/x?hunter=2": true,
	} {
		values, err := newClient(t, Newest).Read("postgresql://replicator:" + password +
			"@10.77.0.100/?sslmode=prefer&application_name=n3")
		require.Error(t, err, password)
		assert.Equal(t, refused, errors.Is(err, ErrRefused), password)
		assert.NotRegexp(t, "hunter|4711", err.Error()+Format(values), password)
		if values != nil { // the name decides whether the instance may start
			assert.Equal(t, "n3", values["application_name"], password)
		}
	}
}

func TestAnAtSignInItsPlaceIsRead(t *testing.T) {
	for _, text := range []string{
		"postgresql://u:a%40b%2Fc@h/db", "postgresql://u:p@h/db%40x", "postgresql://u:p@h/?application_name=a@b",
		"postgresql://u@h/db@x",
		"postgresql://h:5432/db?user=a@b", "host=h password=a:b@c/d@e",
	} {
		values, err := newClient(t, Newest).Read(text)
		require.NoError(t, err, text)
		assert.Equal(t, "h", values["host"], text)
	}
}
