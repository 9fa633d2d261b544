package virtualip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAListOfConnectionsIsReadAsItWasWritten(t *testing.T) {
	const text = "5432/192.0.2.50/40001,40002 5432/2001:db8::1/7 6432/192.0.2.50/40001"
	list := ParseConnections(text + " 5432/nowhere/1 5432/192.0.2.50/70000,40002 x")
	assert.Len(t, list, 4)
	assert.Equal(t, text, list.String())
}

func TestALongListIsCutBetweenTwoConnections(t *testing.T) {
	var list Connections
	for port := range uint16(20000) {
		list = append(list, Connection{5432, netip.AddrPortFrom(netip.MustParseAddr("192.0.2.50"), 40000+port)})
	}
	assert.LessOrEqual(t, len(list.String()), maxText)
	read := ParseConnections(list.String())
	require.Greater(t, len(read), 5000)
	assert.Equal(t, list[:len(read)], read)
}

func TestOnlyARecentListOfTheSameAddressIsUsed(t *testing.T) {
	ip, now := netip.MustParseAddr("192.0.2.10"), time.Unix(1800000000, 0)
	assert.Equal(t, "5432/192.0.2.50/1,2", publishedFor(ip, []string{
		Published(ip, now, "5432/192.0.2.50/1"),
		Published(ip, now.Add(time.Hour), "5432/192.0.2.50/1,2"),
		Published(ip, now.Add(-maxAge), "5432/192.0.2.50/3"),
		Published(ip.Next(), now, "5432/192.0.2.50/4"),
	}, now).String())
}
