package diagnosis

import (
	"errors"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// isUnopened reports whether the parameters do not identify an instance on this node. Neither its processes nor
// pg_control were inspected then.
func (d *Diagnosis) isUnopened() bool { return errors.As(d.Local.Err, &survey.OpenError{}) }

// unopened reports the parameter because of which nothing is known about this node's instance.
func unopened(d *Diagnosis, v *Node) []Case {
	var why survey.OpenError
	if !v.Here || d.NoInstance || !errors.As(d.Local.Err, &why) {
		return nil
	}
	found := "nothing is known of its instance: " + console.FirstLine(why)
	if why.Parameter == "" {
		return Report(found, "parameters whose values are known", "pgsqlms status, on another node")
	}
	expected := parameters.Expected(why.Parameter)
	if why.Parameter == metadata.SystemUser {
		expected = "the Unix user who owns the data directory"
	}
	return Report(found, expected, "correct the parameter: "+SetParameter(d.Resource, why.Parameter, "VALUE")+
		", where VALUE is "+expected)
}
