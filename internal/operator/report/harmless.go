package report

import (
	"pgsqlms/internal/pattern"
	"pgsqlms/metadata"
)

// These say which parts of a configuration are shown. All others are hidden.
var (
	// trivial matches a switch or a small number, perhaps with a unit.
	trivial = pattern.New(`^(?i:on|off|yes|no|true|false|none|all|-?\d{1,5}(\.\d+)?(ms|s|min|m|h|d|[kMGT]?B)?)$`)

	// plainValue matches a name, a number, a path or an address, or a list of those.
	plainValue = pattern.New(`^[\pL\w./*$"%:+-]*( *, *[\pL\w./*$"%:+-]*)*$`)

	// freeSetting matches PostgreSQL's settings that have other values, but no secret.
	freeSetting = pattern.New(`^(log_line_prefix|synchronous_standby_names|search_path|cluster_name|ssl_.*ciphers|` +
		`default_transaction_isolation|.*timezone|recovery_target.*|include.*|.*_(file|directory|directories))$`)

	quotedSetting = pattern.New(`^[#\s]*[\w.]+\s*=\s*'`)

	// plainRule matches a rule of pg_hba.conf without options.
	plainRule = pattern.New(`^(local|host(no)?(ssl|gssenc)?) [^=]*$`)

	// commonParameter matches the parameters of fence devices, addresses and file systems that say where and how.
	commonParameter = pattern.New(`^(pcmk_\w+|.*(timeout|delay|wait)|ip|ipaddr|ipport|port|plug|host(name|list)?|` +
		`nodename|login|username|action|method|privlvl|devices?|directory|fstype|nic|cidr_netmask|iflabel)$`)

	// ipmiAuth matches the methods of fence_ipmilan's auth. For another agent, that may be a password.
	ipmiAuth = pattern.New(`^(md5|password|none)$`)
)

// freeAttributes are those of the CIB's own attributes that hold any text.
var freeAttributes = []string{"description", "options", "run-command"}

// plainParameter reports whether a parameter of the CIB is known to need no secret.
func plainParameter(name string) bool {
	_, ours := metadata.ParameterNamed(name)
	return ours && name != metadata.Settings && name != metadata.StartOpts || commonParameter.MatchString(name)
}
