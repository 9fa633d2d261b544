package libpq

import (
	"maps"
	"slices"

	"pgsqlms/internal/text/secret"
	"pgsqlms/internal/text/spelling"
)

// Newest is the latest major version whose keywords are known here. For a later version, unknown keywords are accepted.
const Newest = 19

// keyword is an entry of libpq's table PQconninfoOptions.
type keyword struct {
	variable     string // the environment variable that gives the default
	since, until int    // the first major version with it, and the first one without; 0 for all from 12 on
}

func (k keyword) knownIn(version int) bool {
	return version >= k.since && (k.until == 0 || version < k.until)
}

var keywords = map[string]keyword{
	"application_name":          {variable: "PGAPPNAME"},
	"authtype":                  {until: 14},
	"channel_binding":           {variable: "PGCHANNELBINDING", since: 13},
	"client_encoding":           {variable: "PGCLIENTENCODING"},
	"connect_timeout":           {variable: "PGCONNECT_TIMEOUT"},
	"dbname":                    {variable: "PGDATABASE"},
	"fallback_application_name": {},
	"gssdelegation":             {variable: "PGGSSDELEGATION", since: 16},
	"gssencmode":                {variable: "PGGSSENCMODE"},
	"gsslib":                    {variable: "PGGSSLIB"},
	"host":                      {variable: "PGHOST"},
	"hostaddr":                  {variable: "PGHOSTADDR"},
	"keepalives":                {},
	"keepalives_count":          {},
	"keepalives_idle":           {},
	"keepalives_interval":       {},
	"krbsrvname":                {variable: "PGKRBSRVNAME"},
	"load_balance_hosts":        {variable: "PGLOADBALANCEHOSTS", since: 16},
	"max_protocol_version":      {variable: "PGMAXPROTOCOLVERSION", since: 18},
	"min_protocol_version":      {variable: "PGMINPROTOCOLVERSION", since: 18},
	"oauth_ca_file":             {variable: "PGOAUTHCAFILE", since: 19},
	"oauth_client_id":           {since: 18},
	"oauth_client_secret":       {since: 18},
	"oauth_issuer":              {since: 18},
	"oauth_scope":               {since: 18},
	"options":                   {variable: "PGOPTIONS"},
	"passfile":                  {variable: "PGPASSFILE"},
	"password":                  {variable: "PGPASSWORD"},
	"port":                      {variable: "PGPORT"},
	"replication":               {},
	"require_auth":              {variable: "PGREQUIREAUTH", since: 16},
	"requirepeer":               {variable: "PGREQUIREPEER"},
	"scram_client_key":          {since: 18},
	"scram_server_key":          {since: 18},
	"service":                   {variable: "PGSERVICE"},
	"servicefile":               {since: 19}, // addService reads PGSERVICEFILE, which is older
	"ssl_max_protocol_version":  {variable: "PGSSLMAXPROTOCOLVERSION", since: 13},
	"ssl_min_protocol_version":  {variable: "PGSSLMINPROTOCOLVERSION", since: 13},
	"sslcert":                   {variable: "PGSSLCERT"},
	"sslcertmode":               {variable: "PGSSLCERTMODE", since: 16},
	"sslcompression":            {variable: "PGSSLCOMPRESSION"},
	"sslcrl":                    {variable: "PGSSLCRL"},
	"sslcrldir":                 {variable: "PGSSLCRLDIR", since: 14},
	"sslkey":                    {variable: "PGSSLKEY"},
	"sslkeylogfile":             {since: 18},
	"sslmode":                   {variable: "PGSSLMODE"},
	"sslnegotiation":            {variable: "PGSSLNEGOTIATION", since: 17},
	"sslpassword":               {since: 13},
	"sslrootcert":               {variable: "PGSSLROOTCERT"},
	"sslsni":                    {variable: "PGSSLSNI", since: 14},
	"target_session_attrs":      {variable: "PGTARGETSESSIONATTRS"},
	"tcp_user_timeout":          {},
	"tty":                       {until: 14},
	"user":                      {variable: "PGUSER"},
}

// secrets are the keywords whose values must never be shown.
var secrets = []string{"password", "sslpassword", "oauth_client_secret", "scram_client_key", "scram_server_key"}

// Secret returns the first secret keyword that has a value; empty if there is none.
func (v Values) Secret() string {
	for _, name := range secrets {
		if v[name] != "" {
			return name
		}
	}
	return ""
}

// Misplaced returns the first keyword whose value contains another keyword's secret, as happens after an empty value;
// empty if there is none.
func (v Values) Misplaced() string {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if !slices.Contains(secrets, name) && secret.In(v[name]) {
			return name
		}
	}
	return ""
}

func (c Client) knows(name string) bool {
	k, listed := keywords[name]
	return listed && k.knownIn(c.Version) || !listed && c.Version > Newest
}

func (c Client) checkKeywords(values Values) error {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if c.knows(name) {
			continue
		}
		k, listed := keywords[name]
		switch similar := spelling.Closest(name, slices.Sorted(maps.Keys(keywords))); {
		case listed && k.until != 0:
			return refusef("keyword %s is gone since libpq %d, and this is libpq %d", name, k.until, c.Version)
		case listed:
			return refusef("keyword %s needs libpq %d, and this is libpq %d", name, k.since, c.Version)
		case similar != "":
			return refusef("keyword %q is unknown, expected %s", name, similar)
		case values.Secret() != "":
			return refusef("a keyword is unknown; it may be the rest of a password that needs quotes")
		}
		return refusef("keyword %q is unknown", name)
	}
	return nil
}
