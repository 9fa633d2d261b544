// Package site implements pgsqlms site, which makes this cluster the standby of another site, or the active one.
package site
