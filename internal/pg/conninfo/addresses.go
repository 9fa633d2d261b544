package conninfo

import (
	"context"
	"strings"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/sys/names"
)

// Names returns the hosts that libpq looks up: those that are names, and have no hostaddr.
func (c Conninfo) Names() []string {
	servers, _ := c.values.Servers() // libpq then connects nowhere
	var hosts []string
	for _, s := range servers {
		if s.Address == "" {
			hosts = append(hosts, s.Host)
		}
	}
	return names.Among(hosts...)
}

// Addresses returns the values of host, hostaddr and port with which libpq reaches the same servers without a lookup.
// The names stay, because the password file and the servers' certificates are for those. A name with several addresses
// is listed once for each, and one without a known address is left to libpq.
//
// It returns nil if it has no address to add. needed reports whether the name service has failed or is wrong for
// any.
func (c Conninfo) Addresses(ctx context.Context) (values libpq.Values, needed bool) {
	known := names.Default.Known(ctx, c.Names())
	var hosts, addresses, ports []string
	adds := false
	for n, host := range strings.Split(c.values["host"], ",") {
		own := []string{listEntry(c.values["hostaddr"], n)}
		if answer := known[host]; own[0] == "" && len(answer.Addresses) > 0 {
			own, adds, needed = nil, true, needed || answer.Remembered || answer.Corrected
			for _, a := range answer.Addresses {
				own = append(own, a.String())
			}
		}
		for _, address := range own {
			hosts, addresses = append(hosts, host), append(addresses, address)
			ports = append(ports, listEntry(c.values["port"], n))
		}
	}
	if !adds {
		return nil, false
	}
	return libpq.Values{
		"host": strings.Join(hosts, ","), "hostaddr": strings.Join(addresses, ","), "port": strings.Join(ports, ","),
	}, needed
}
