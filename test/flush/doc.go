// Package flush tests that what the product reports as written outlasts a power loss. Each test writes to a disk of the
// lab, cuts its power, and reads it back. The tests have the build tag lab and need root, but no cluster or PostgreSQL.
package flush
