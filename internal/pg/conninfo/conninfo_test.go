package conninfo

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/libpq"
)

func TestConninfoAtAnotherHost(t *testing.T) {
	values, err := libpq.Parse("host=vip,vip2 hostaddr=10.0.0.1,10.0.0.2 port=5433,5434 user=rep password=sesame " +
		"application_name=n1 target_session_attrs=read-write sslmode=verify-full")
	require.NoError(t, err)
	c := Conninfo{values: values}
	require.Equal(t, "10.0.0.1,10.0.0.2", c.Host())
	require.Equal(t, "n1", c.ApplicationName())
	at := c.At("n2")
	require.Equal(t, libpq.Values{
		"host": "n2", "port": "5433", "user": "rep", "password": "sesame", "application_name": "n1",
		"sslmode": "verify-full", "require_auth": "!password",
	}, at.values)
	require.Equal(t, "10.0.0.1,10.0.0.2", c.Host(), "the original is as it was")
	require.Equal(t, "n2", at.Host())
	for _, format := range []string{"%v", "%+v", "%#v", "%s"} {
		require.NotContains(t, fmt.Sprintf(format, c), "sesame")
	}
	require.True(t, Conninfo{}.Empty())
}

// A secret that the programs accept only as an argument is an error, and is not silently dropped.
func TestSecretForTheToolsIsWithheld(t *testing.T) {
	c := New(map[string]string{"host": "n1", "sslpassword": "secret"})
	_, _, err := Client{}.ForProgram(t.Context(), c, Database, 15)
	require.ErrorIs(t, err, ErrWithheld)
	require.ErrorContains(t, err, "sslpassword")
	require.NotContains(t, err.Error(), "secret")
	delete(c.values, "sslpassword")
	require.NoError(t, c.Withheld())
}
