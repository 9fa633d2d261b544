// Package setupcmd has the flags and views of pgsqlms init and pgsqlms join. Package setup has their plans.
package setupcmd
