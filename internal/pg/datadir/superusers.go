package datadir

import (
	"bytes"
	"encoding/binary"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/sys/runner"
)

// authIDFile is the file of pg_authid, unless VACUUM FULL has rewritten that table.
const authIDFile = "global/1260"

// Superusers returns the superusers that may log in, as of the last checkpoint. It needs no server, and so no login.
// The result is only a hint, because it does not ask which transactions have committed. It is empty if it is unknown.
func (d *Dir) Superusers() (names []string) {
	const pageSize = 8192
	var file []byte
	_ = runner.AsUser(d.cfg.User, func() (err error) {
		file, err = safefile.Read(d.Path(authIDFile), safefile.MaxLarge)
		return err
	})
	for page := range slices.Chunk(file, pageSize) {
		if len(page) == pageSize {
			names = append(names, superusersIn(page)...)
		}
	}
	return names
}

// superusersIn reads a page of pg_authid (bufpage.h, itemid.h, htup_details.h and pg_authid.h).
func superusersIn(page []byte) (names []string) {
	const (
		lowerAt, itemsAt, itemNormal                      = 12, 24, 1
		xmaxAt, maskAt, dataOffsetAt, notDeleted, longest = 4, 20, 22, 0x0880, 255
		nameAt, superAt, loginAt                          = 4, 68, 72
	)
	order := binary.NativeEndian
	for at := itemsAt; at+4 <= min(int(order.Uint16(page[lowerAt:])), len(page)); at += 4 {
		item := order.Uint32(page[at:])
		if item>>15&3 != itemNormal {
			continue
		}
		row := make([]byte, longest+loginAt+1)
		copy(row, page[min(int(item&0x7fff), len(page)):])
		exists := order.Uint32(row[xmaxAt:]) == 0 || order.Uint16(row[maskAt:])&notDeleted != 0
		if data := row[row[dataOffsetAt]:]; exists && data[superAt] == 1 && data[loginAt] == 1 {
			names = append(names, string(bytes.TrimRight(data[nameAt:superAt], "\x00")))
		}
	}
	return names
}
