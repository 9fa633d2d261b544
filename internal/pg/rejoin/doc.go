// Package rejoin replaces the data of an instance that can no longer follow its primary: by pg_rewind, by pg_basebackup, or from
// a backup. It works beside the data directory, or in place. It keeps the node's own files, and each step can be interrupted. Which way to take is the caller's decision.
package rejoin
