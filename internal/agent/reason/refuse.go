package reason

import (
	"pgsqlms/internal/ocf"
)

// Refuse is how an action ends with an error that carries its exit code.
func Refuse(err error) (ocf.ExitCode, error) { return ocf.CodeOf(err), err }
