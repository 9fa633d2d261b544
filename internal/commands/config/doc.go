// Package config implements pgsqlms config, which shows and changes the settings and the rules in pg_hba.conf of all
// nodes.
package config
