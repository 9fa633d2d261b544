package setup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
)

// untouchedSQL fails if a catalog has a row that is younger than the last one of initdb, which is the comment on the
// database postgres. So it needs no list of the kinds of objects. Freezing keeps a row's xmin, and autovacuum updates
// all catalogs in place, except for pg_statistic.
const untouchedSQL = `DO $$ DECLARE last bigint; name text; younger boolean; changed text[]; BEGIN
  SELECT xmin::text INTO last FROM pg_catalog.pg_shdescription
    WHERE description = 'default administrative connection database';
  FOR name IN SELECT relname FROM pg_catalog.pg_class WHERE relkind = 'r' AND relname <> 'pg_statistic'
    AND relnamespace = 'pg_catalog'::regnamespace ORDER BY 1
  LOOP
    EXECUTE pg_catalog.format('SELECT EXISTS (SELECT FROM pg_catalog.%I WHERE xmin::text::bigint > $1)', name)
      INTO younger USING last;
    IF younger OR last IS NULL AND name = 'pg_shdescription' THEN changed := changed || name; END IF;
  END LOOP;
  IF changed IS NOT NULL THEN
    RAISE 'the database % has changes in %', current_database(), array_to_string(changed, ', ');
  END IF;
END $$`

// firstDatabases are those of initdb that can be changed without a trace in pg_database, unlike template0.
var firstDatabases = []string{"postgres", "template1"}

// checkUntouched returns an error unless an instance with UnusedData is known to be as initdb has left it.
func (p *Planner) checkUntouched(ctx context.Context, d Data) error {
	for dir, what := range map[string]string{"pg_replslot": "replication slot", "pg_twophase": "prepared transaction"} {
		if names, err := p.list(filepath.Join(p.Layout.DataDir, dir)); err != nil {
			return err
		} else if len(names) > 0 {
			return fmt.Errorf("it has the %s %s", what, names[0])
		}
	}
	auto, err := p.Read(p.ResetEdit())
	for line := range strings.Lines(auto) {
		if name, _ := conftext.Split(line); name != "" {
			return errors.New("ALTER SYSTEM has set " + name)
		}
	}
	if err != nil {
		return err
	}
	if d.postmaster == 0 { // without a file of a user's, it has some 40 MB
		return p.DB.RunOnCopy(ctx, untouchedSQL, firstDatabases...)
	}
	fresh := p.DB.Config()
	fresh.Superuser = "" // initdb's, and not the cluster's
	for _, fresh.Database = range firstDatabases {
		conn, err := pg.New(fresh).Connect(ctx)
		if err != nil {
			return fmt.Errorf("it can be examined only if you stop it: %w", err)
		}
		_, err = conn.Query(ctx, untouchedSQL)
		if conn.Close(); err != nil {
			return err
		}
	}
	return nil
}
