package reason

import (
	"pgsqlms/internal/ocf"
)

// Refuse returns the result of an action that fails with err, which carries its exit code.
func Refuse(err error) (ocf.ExitCode, error) { return ocf.CodeOf(err), err }
