// Package settings keeps PostgreSQL's configuration the same on all nodes. It has the rules for what may be set for the
// whole cluster, writes such settings on one node, and compares the configurations of running instances.
//
// The wanted settings are a parameter of the resource. Each node writes them into its postgresql.auto.conf, as ALTER
// SYSTEM would, after a trial start. Custom settings in the same file list what the node has written, refused and
// removed. They change together with the settings, survive ALTER SYSTEM, and other nodes can read them with SQL.
//
// The same parameter and notes carry the rules of pg_hba.conf for all nodes; see Access.
//
// The notes are pgsqlms.settings and pgsqlms.settings_refused. They cannot disagree with the file after a crash or a
// copy. Every role can read them, so they have digests of the values that PostgreSQL hides.
package settings
