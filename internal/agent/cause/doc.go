// Package cause finds out why the primary changes, for the record and the journal. It owns the file -cause.json.
package cause
