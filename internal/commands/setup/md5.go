package setup

import (
	"context"
	"fmt"
	"strings"

	"pgsqlms/internal/commands/setup/hba"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/console"
)

// warnOfMD5 names the roles that the rules of --clients do not admit. The method scram-sha-256 cannot use a password
// that is stored as an MD5 hash, which is the default up to PostgreSQL 13, and stays so through an upgrade.
func (p *Planner) warnOfMD5(ctx context.Context) {
	const check, expected, longest = "passwords", "SCRAM passwords, which the rules of --clients demand", 200
	const todo = "afterwards, with password_encryption = " + hba.SCRAM +
		", set each such password again in psql, as in \\password "
	var roles []string
	err := p.WithConn(ctx, func(conn *query.Conn) (err error) {
		roles, err = conn.RolesWithMD5(ctx)
		return err
	})
	switch {
	case err != nil:
		p.Checks.Warn(check, "", "it is not known whether roles have an MD5 password: "+console.FirstLine(err),
			expected, "run the command again once PostgreSQL runs")
	case len(roles) > 0:
		p.Checks.Warn(check, "", console.Plural(len(roles), "role")+" with an MD5 password: "+
			console.Clip(strings.Trim(fmt.Sprintf("%q", roles), "[]"), longest), expected,
			todo+query.RoleInSQL(roles[0]))
	}
}

// warnOfNewMD5 warns a running cluster that stores new passwords as MD5 hashes. A first run of init changes that
// setting itself.
func (p *Planner) warnOfNewMD5(ctx context.Context) error {
	s, err := p.DB.Settings(ctx, encryptionSetting)
	if s[encryptionSetting] == "md5" {
		p.Checks.Warn("passwords", "", encryptionSetting+" is md5", hba.SCRAM+", which the rules of --clients demand",
			"pgsqlms config set password_encryption=scram-sha-256")
	}
	return err
}
