package nodereport

import "pgsqlms/internal/pg/remote"

// TLS tells the other agents whether they can require TLS from a node.
type TLS struct{ remote.TLSLogins }

// String returns the value of the attribute.
func (t TLS) String() string { return encode(t) }
