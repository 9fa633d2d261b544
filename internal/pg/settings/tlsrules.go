package settings

import (
	"cmp"
	"context"
	"net/netip"
	"slices"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/sys/names"
)

// TLSDemand is a change of the lines of pg_hba.conf that reject other nodes without TLS. The lines that it does not
// mention stay, so that no failure of TLS ends the demand.
type TLSDemand struct {
	File   string             // the path of pg_hba.conf, if it is known
	Add    []conftext.TLSRule // each only if the file may admit that login without TLS
	Exempt []netip.Addr       // these lose their lines
	End    bool               // all lines go, as they also do if the configuration has ssl=off
}

// TLSChange is what DemandTLS has done.
type TLSChange struct {
	Written bool // the file has changed, so a running server has to reload it
	Lines   int  // how many of those lines it has now
}

// DemandTLS makes that change. Like ApplyAccess, it reloads no server.
func DemandTLS(ctx context.Context, c pg.Config, d TLSDemand, nodes Nodes) (TLSChange, error) {
	e, err := readAccess(ctx, c, d.File)
	if err != nil {
		return TLSChange{}, err
	}
	rules := slices.DeleteFunc(append(conftext.TLSRules(e.before), e.needed(d.Add)...), func(r conftext.TLSRule) bool {
		return d.End || slices.Contains(d.Exempt, r.From)
	})
	if len(rules) > 0 {
		if ssl, err := pg.New(c).Setting(ctx, "ssl"); err != nil {
			return TLSChange{}, err
		} else if ssl != "on" {
			rules = nil
		}
	}
	e.after = conftext.WithTLSRules(e.before, rules)
	change := TLSChange{Written: e.after != e.before, Lines: len(conftext.TLSRules(e.after))}
	if change.Written && change.Lines > 0 { // a removal of all must not fail
		err = e.check(ctx, nodes, inDataDir)
	}
	if change.Written && err == nil {
		err = e.replace(ctx)
	}
	change.Written = change.Written && err == nil
	return change, err
}

// needed leaves out the rules whose logins the file rejects anyway, so that a template of it can stay as it is. In
// doubt, all are needed.
func (e accessEdit) needed(rules []conftext.TLSRule) []conftext.TLSRule {
	if len(rules) == 0 {
		return nil
	}
	major, versionErr := pg.New(e.Config).Version()
	loaded, loadErr := conftext.Load(e.disk, conftext.Roots{HBA: e.path, Major: major})
	own, ownErr := names.OwnNetworks()
	if cmp.Or(versionErr, loadErr, ownErr) != nil {
		return rules
	}
	return slices.DeleteFunc(slices.Clone(rules), func(r conftext.TLSRule) bool {
		plain := conftext.Login{Role: r.Role, Database: r.Database, Host: r.From.String(), Address: r.From, Server: own}
		return !plain.MayPass(loaded.Rules)
	})
}
