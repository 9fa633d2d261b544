package query

import "context"

// SessionDefault is a value that ALTER ROLE or ALTER DATABASE has set for new sessions.
type SessionDefault struct {
	Role, Database string // empty for all
	Value          string // as it was typed
}

// ResetSQL returns the statement that removes this default of the named setting.
func (d SessionDefault) ResetSQL(name string) string {
	of := "role all"
	if d.Role != "" {
		of = "role " + RoleInSQL(d.Role)
	}
	if d.Database != "" {
		of += " in database " + quotedName(d.Database)
	}
	return "alter " + of + " reset " + name
}

// sessionDefaults returns the defaults of a setting. It leaves out roles that cannot log in, since only a login applies
// them.
func (c *Conn) sessionDefaults(ctx context.Context, name string) (all []SessionDefault, err error) {
	rows, err := c.Rows(ctx, `
SELECT rolname, datname, option_value FROM pg_catalog.pg_db_role_setting
  LEFT JOIN pg_catalog.pg_roles r ON r.oid = setrole LEFT JOIN pg_catalog.pg_database d ON d.oid = setdatabase,
  pg_catalog.pg_options_to_table(setconfig)
WHERE rolcanlogin IS NOT FALSE AND option_name = `+Literal(name)+` ORDER BY 1, 2`, 3)
	for _, r := range rows {
		all = append(all, SessionDefault{Role: r[0], Database: r[1], Value: r[2]})
	}
	return all, err
}
