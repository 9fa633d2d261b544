package procedure

import (
	"errors"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/metadata"
)

// RateFlag declares the flag that limits a clone. The rate, in bytes per second, stays nil unless the flag is given.
func RateFlag(f *pflag.FlagSet, rate **uint64) {
	usage := "limit a clone to this `size` per second, as in 100MB, or 0; by default " + metadata.CloneMaxRate
	f.Func("max-rate", usage, func(text string) error {
		bytes, ok := parameters.Rate(text)
		if !ok {
			return errors.New("expected " + parameters.Expected(metadata.CloneMaxRate))
		}
		*rate = &bytes
		return nil
	})
}

// CheckRate returns a usage error for a rate that would limit nothing.
func CheckRate(rate *uint64, fromBackup bool) error {
	if rate != nil && fromBackup {
		return cli.Usagef("found --max-rate and --from-backup, expected one of them: only pg_basebackup is limited")
	}
	return nil
}
