package unlogged

import "encoding/binary"

// page is a page of a relation, which begins with its LSN (PageHeaderData in bufpage.h).
type page []byte

// The offsets in a page's header, and the limits of its size.
const (
	checksumAt     = 8
	specialAt      = 16
	sizeAt         = 18 // its low byte is the version of the layout
	pageHeaderSize = 24
	maxPageSize    = 32 << 10
)

func (p page) size() int    { return int(binary.NativeEndian.Uint16(p[sizeAt:]) & 0xFF00) }
func (p page) special() int { return int(binary.NativeEndian.Uint16(p[specialAt:])) }

func (p page) storedChecksum() uint16 { return binary.NativeEndian.Uint16(p[checksumAt:]) }
func (p page) setChecksum(sum uint16) { binary.NativeEndian.PutUint16(p[checksumAt:], sum) }

// putLSN writes an LSN below 2^32 as pages hold it: the high half first.
func putLSN(field []byte, lsn uint32) {
	binary.NativeEndian.PutUint32(field, 0)
	binary.NativeEndian.PutUint32(field[4:], lsn)
}

// laneSeeds are the initial values of the checksum's lanes. They are part of the format on disk (checksum_impl.h).
var laneSeeds = [...]uint32{
	0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
	0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
	0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
	0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756,
}

// checksum returns the data checksum that the page has as the given block. The page's words go to the lanes in turn,
// with zero in place of the stored checksum.
func (p page) checksum(block uint32) uint16 {
	stored := p.storedChecksum()
	p.setChecksum(0)
	defer p.setChecksum(stored)
	lanes := laneSeeds
	for word := range len(p) / 4 {
		lane := &lanes[word%len(lanes)]
		*lane = mix(*lane ^ binary.NativeEndian.Uint32(p[4*word:]))
	}
	sum := block
	for _, lane := range lanes {
		sum ^= mix(mix(lane))
	}
	return uint16(sum%0xFFFF + 1)
}

func mix(v uint32) uint32 {
	const fnvPrime = 16777619
	return v*fnvPrime ^ v>>17
}
