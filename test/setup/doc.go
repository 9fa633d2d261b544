// Package setup tests `pgsqlms init` and `pgsqlms join` on a real cluster. Package pages types the quick start on hosts
// with systemd.
package setup
