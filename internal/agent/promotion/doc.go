// Package promotion tells PostgreSQL to promote, and ends what holds that up. Whether it may is package vote's decision.
package promotion
