package tiers

import "os"

// Full reports whether "make test-full" runs the test, which may then take minutes.
func Full() bool { return os.Getenv("PGSQLMS_FULL") == "1" }
