package report

import (
	"slices"

	"pgsqlms/internal/text/pattern"
	"pgsqlms/metadata"
)

// These say which parts of a configuration are shown. All others are hidden.
var (
	// trivial matches a switch or a small number, perhaps with a unit.
	trivial = pattern.New(`^(?i:on|off|yes|no|true|false|none|all|-?\d{1,5}(\.\d+)?(ms|s|min|m|h|d|[kMGT]?B)?)$`)

	// plainValue matches a name, a number, a path or an address, or a list of those.
	plainValue = pattern.New(`^[\pL\w./*$"%:+-]*( *, *[\pL\w./*$"%:+-]*)*$`)

	// freeSettings and freeKind are PostgreSQL's settings that have other values, but no secret.
	freeSettings = []string{
		"log_line_prefix", "synchronous_standby_names", "search_path", "cluster_name", "default_transaction_isolation",
	}
	freeKind = pattern.New(`^(ssl_.*ciphers|.*timezone|recovery_target.*|include.*|.*_(file|directory|directories))$`)

	quotedSetting = pattern.New(`^[#\s]*[\w.]+\s*=\s*'`)

	// plainRule matches a rule of pg_hba.conf without options.
	plainRule = pattern.New(`^(local|host(no)?(ssl|gssenc)?) [^=]*$`)

	// commonParameters and commonKind are those of fence devices, addresses and file systems that say where and how.
	commonParameters = []string{
		"ip", "ipaddr", "ipport", "port", "plug", "host", "hostname", "hostlist", "nodename", "login", "username",
		"action", "method", "privlvl", "device", "devices", "directory", "fstype", "nic", "cidr_netmask", "iflabel",
	}
	commonKind = pattern.New(`^(pcmk_\w+|.*(timeout|delay|wait))$`)

	// ipmiAuth matches the methods of fence_ipmilan's auth. For another agent, that may be a password.
	ipmiAuth = pattern.New(`^(md5|password|none)$`)
)

// freeAttributes are those of the CIB's own attributes that hold any text.
var freeAttributes = []string{"description", "options", "run-command"}

// plainParameter reports whether a parameter of the CIB is known to need no secret.
func plainParameter(name string) bool {
	_, ours := metadata.ParameterNamed(name)
	return ours && name != metadata.Settings && name != metadata.StartOpts ||
		slices.Contains(commonParameters, name) || commonKind.MatchString(name)
}

func isFreeSetting(name string) bool {
	return slices.Contains(freeSettings, name) || freeKind.MatchString(name)
}
