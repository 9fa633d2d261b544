// Package syncrep keeps synchronous_standby_names and the record's rules in step. It owns the attribute keeps-list.
package syncrep
