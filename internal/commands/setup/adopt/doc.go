// Package adopt plans `pgsqlms adopt`, which makes one node's restored or upgraded data the cluster's. The rules of
// package setup hold for its plan, too.
package adopt
