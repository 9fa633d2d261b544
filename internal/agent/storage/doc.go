// Package storage finds a primary whose storage hangs, and ends it without writing to that storage. It owns the file .hung.
package storage
