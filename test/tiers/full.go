package tiers

import "os"

// Full reports whether the test may take minutes, as in the part "unit" of the nightly workflow.
func Full() bool { return os.Getenv("PGSQLMS_FULL") == "1" }
