// Package logical tests a subscriber of a cluster with PostgreSQL 17, whose primary changes. "make matrix" runs it.
package logical
