// Package hold keeps a standby that has voted from confirming more WAL to the old primary. It owns the file .promise.
package hold
