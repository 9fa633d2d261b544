// Package validate checks the configuration of the resource and of PostgreSQL.
package validate
