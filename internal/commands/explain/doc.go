// Package explain implements pgsqlms explain and pgsqlms history.
package explain
