package libpq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/sys/names"
)

// notHonoured are the parameters about trust or identity that this package cannot implement. Connecting without them
// would trust more than the administrator does.
var notHonoured = []string{
	"scram_client_key", "scram_server_key", "oauth_issuer", "oauth_client_id", "oauth_client_secret", "oauth_scope",
}

// Configs returns the pgconn settings for each server in the completed values, in order.
//
// The caller handles requirepeer, target_session_attrs and application_name. Ignored are tuning parameters (keepalives,
// tcp_user_timeout, gssencmode=prefer), load_balance_hosts, and GSSAPI authentication, which the connection's error
// then mentions. The parameters in notHonoured, gssencmode=require and TLS before 1.2 are errors.
func (c Client) Configs(v Values, database string) ([]*pgconn.Config, error) {
	for _, name := range notHonoured {
		if v[name] != "" {
			return nil, fmt.Errorf("parameter %s is not supported", name)
		}
	}
	if v["gssencmode"] == "require" {
		return nil, errors.New("gssencmode=require is not supported")
	}
	servers, err := v.Servers()
	if err != nil {
		return nil, err
	}
	configs := make([]*pgconn.Config, len(servers))
	for n, s := range servers {
		if configs[n], err = c.config(v, s, database); err != nil {
			return nil, err
		}
	}
	return configs, nil
}

func (c Client) config(v Values, s Server, database string) (*pgconn.Config, error) {
	if strings.HasPrefix(s.Host, "@") && s.OverSocket() {
		return nil, errors.New("a socket in the abstract namespace is not supported")
	}
	config, err := EmptyConfig()
	if err != nil {
		return nil, err
	}
	config.Host, config.Port, config.Database, config.User = s.Host, s.Port, database, cmp.Or(v["user"], c.User)
	config.RequireAuth, config.ChannelBinding = v["require_auth"], cmp.Or(v["channel_binding"], "prefer")
	if list, set := v["require_auth"]; set && list == "" { // libpq then allows no method
		config.RequireAuth = "none"
	}
	if v["options"] != "" {
		config.RuntimeParams["options"] = v["options"]
	}
	if seconds, _ := number(v["connect_timeout"]); seconds > 0 {
		config.ConnectTimeout = time.Duration(seconds) * time.Second
	}
	if config.LookupFunc = names.Default.LookupHost; s.Address != "" {
		config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{s.Address}, nil }
	}
	if config.Password, err = c.Password(v, config); err != nil || s.OverSocket() {
		return config, err
	}
	return config, c.addTLS(config, v, s)
}

// EmptyConfig returns a configuration to fill in. pgconn insists on parsing a string first, and lets the environment
// change the result or even make it fail. So libpq's variables are removed from this process; started programs get
// their own anyway. This project's variables stay, although they start with PG: the tests read theirs later, too.
func EmptyConfig() (*pgconn.Config, error) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); IsVariable(name) && !strings.HasPrefix(name, "PGSQLMS_") {
			_ = os.Unsetenv(name) // fails only for an impossible name
		}
	}
	return pgconn.ParseConfig(
		"host=/ port=5432 user=nobody passfile=/dev/null sslmode=disable target_session_attrs=any")
}

// IsVariable reports whether an environment entry is one of libpq's: it starts with PG, but is not the server's, such
// as PG_OOM_ADJUST_FILE, or pgBackRest's.
func IsVariable(entry string) bool {
	return strings.HasPrefix(entry, "PG") && !strings.HasPrefix(entry, "PG_") && !strings.HasPrefix(entry, "PGBACKREST")
}
