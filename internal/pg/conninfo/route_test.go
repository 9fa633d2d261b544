package conninfo

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/libpq"
)

func TestRouteLeadsOnlyTheReceiverToTheUpstream(t *testing.T) {
	for _, own := range []string{
		"host=n1,n2 hostaddr=192.0.2.1,192.0.2.2 port=5433,5434 application_name=n3 target_session_attrs=read-write " +
			"sslcrl=",
		"postgresql://n1:5433,n2:5434/?application_name=n3",
	} {
		route := Route{Upstream: "it's"}
		text, err := route.Apply(own, "5433,5434")
		require.NoError(t, err)
		require.Equal(t, route, RouteOf(text))

		before, _ := libpq.Parse(own)
		after, err := libpq.Parse(ofPrimary(text))
		require.NoError(t, err)
		require.Equal(t, before, after)

		to, err := libpq.Parse(ofPrimary(OfReceiver(text)))
		require.NoError(t, err)
		require.Subset(t, to, libpq.Values{
			"host": "it's", "hostaddr": "", "port": "5433", "target_session_attrs": "any", "application_name": "n3",
		})
	}
}

func TestRouteToAnotherPrimary(t *testing.T) {
	route := Route{Primary: "a,b", Upstream: "n2"}
	text, err := route.Apply("host=vip", "")
	require.NoError(t, err)
	require.Equal(t, route, RouteOf(text))
	to, _ := libpq.Parse(ofPrimary(text))
	require.Subset(t, to, libpq.Values{"host": "a,b", "target_session_attrs": "read-write"})
}

func TestRouteCopiesNoSecret(t *testing.T) {
	for _, own := range []string{
		"host=a password=hunter2", "host=a sslpassword=hunter2", "postgresql://u:hunter2@a/",
		"dbname='password=hunter2'",
	} {
		_, err := Route{Upstream: "n2"}.Apply(own, "")
		require.ErrorIs(t, err, ErrInlineSecret, own)
	}
}
