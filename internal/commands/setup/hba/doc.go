// Package hba plans the edits of the marked blocks in pg_hba.conf, without undoing what the administrator has changed.
package hba
