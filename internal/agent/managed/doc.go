// Package managed changes a setting of PostgreSQL that the agent manages, and notices when somebody else has changed it.
package managed
