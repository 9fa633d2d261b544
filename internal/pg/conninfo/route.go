package conninfo

import (
	"errors"
	"strings"

	"pgsqlms/internal/pg/libpq"
	"pgsqlms/internal/text/secret"
)

// Route says where the agent leads a standby, in place of the hosts that the administrator has named. The zero value
// changes nothing.
//
// A route is appended to the administrator's primary_conninfo, because libpq takes a keyword's last value. So the
// setting itself tells both where the WAL receiver connects and where the primary is, and there is nothing else to
// store.
type Route struct {
	// Primary is a host, or a list of them, that takes the place of the primary's address for all purposes.
	Primary string

	// Upstream is a standby to which only the WAL receiver connects. Client.Read leaves it out.
	Upstream string

	// ByAddress gives the WAL receiver the addresses of its hosts, so that it needs no name service. Client.Read leaves
	// them out, too.
	ByAddress bool

	// Ignores are the files that the WAL receiver does without, unless the administrator asks for them. Client.Read
	// leaves that out, too.
	Ignores UserFiles
}

// Each part of a route begins with a keyword that the WAL receiver overrides (libpqrcv_connect).
const (
	primaryMark = " fallback_application_name=pgsqlms-primary "

	// UpstreamMark is in a primary_conninfo that leads to a standby.
	UpstreamMark = " fallback_application_name=pgsqlms-upstream "

	filesMark   = " fallback_application_name=pgsqlms-files "
	addressMark = " fallback_application_name=pgsqlms-addresses "
)

// ErrInlineSecret means that a primary_conninfo cannot be given a route without disclosing its password.
var ErrInlineSecret = errors.New("found a password in primary_conninfo, expected it in a password file: " +
	"PostgreSQL would write the changed setting to its log")

// Apply returns the primary_conninfo that follows the route. own is the administrator's. port is the port that own
// leads to, which may come from a service file; of a list, the first counts. ByAddress is left to WithAddresses.
func (r Route) Apply(own, port string) (string, error) {
	values, err := libpq.Parse(own) // a URI takes no further keywords
	if err != nil {
		return "", Unusable(err)
	}
	text := libpq.Format(values)
	if values["password"] != "" || values["sslpassword"] != "" || secret.In(text) {
		return "", ErrInlineSecret
	}
	port, _, _ = strings.Cut(port, ",")
	to := func(hosts string) string {
		sessions := "any"
		if strings.Contains(hosts, ",") {
			sessions = "read-write"
		}
		return libpq.Format(libpq.Values{"host": hosts, "hostaddr": "", "port": port, "target_session_attrs": sessions})
	}
	if r.Primary != "" {
		text += primaryMark + to(r.Primary)
	}
	if r.Upstream != "" {
		text += UpstreamMark + to(r.Upstream)
	}
	if ignored := r.Ignores.And(values.Unasked()); ignored != (UserFiles{}) {
		text += filesMark + libpq.Format(libpq.Values{}.Ignoring(ignored))
	}
	return text, nil
}

// WithAddresses returns a result of Apply with the values of Conninfo.Addresses.
func WithAddresses(text string, addresses libpq.Values) string {
	return text + addressMark + libpq.Format(addresses)
}

// RouteOf returns the route in a primary_conninfo.
func RouteOf(text string) Route {
	in := func(part string) libpq.Values { values, _ := libpq.Parse(part); return values }
	text, _, byAddress := strings.Cut(text, addressMark)
	text, files, _ := strings.Cut(text, filesMark)
	text, upstream, _ := strings.Cut(text, UpstreamMark)
	_, primary, _ := strings.Cut(text, primaryMark)
	return Route{
		Primary: in(primary)["host"], Upstream: in(upstream)["host"], ByAddress: byAddress,
		Ignores: in(files).Ignored(),
	}
}

// OfReceiver returns a primary_conninfo in a form that Client.Read takes whole, so that it leads to where the WAL
// receiver connects.
func OfReceiver(text string) string {
	return strings.Replace(onlyHosts(text), UpstreamMark, " ", 1)
}

// onlyHosts returns a primary_conninfo without the route's files and addresses.
func onlyHosts(text string) string {
	text, _, _ = strings.Cut(text, addressMark)
	text, _, _ = strings.Cut(text, filesMark)
	return text
}

// ofPrimary is onlyHosts without the route's upstream.
func ofPrimary(text string) string {
	text, _, _ = strings.Cut(onlyHosts(text), UpstreamMark)
	return text
}

// WithoutRoute returns the administrator's part of a primary_conninfo.
func WithoutRoute(text string) string {
	text, _, _ = strings.Cut(ofPrimary(text), primaryMark)
	return text
}
