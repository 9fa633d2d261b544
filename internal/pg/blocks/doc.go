// Package blocks keeps in force what init and join have written to postgresql.conf and pg_hba.conf, whatever a
// configuration management tool does to those files.
//
// Each node stores a Copy of the blocks while the files have them. If postgresql.conf loses its block, the lines get
// stand-ins in postgresql.auto.conf, and the file stays as the tool has written it. pg_hba.conf has no second file, so
// its blocks are written back.
package blocks
