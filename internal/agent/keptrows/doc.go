// Package keptrows deletes the rows of unlogged tables that a start has kept, once no promotion may bring them back.
package keptrows
