// Package leave plans `pgsqlms leave`, which undoes init and join. The rules of package setup hold for its plan, too.
package leave
