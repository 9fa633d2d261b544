package pg

// The free space or inodes of a file system, in percent, below which it is low and nearly full.
const (
	LowPercent        = 15
	NearlyFullPercent = 5
)

// fullBytes is the size of a usual WAL segment.
const fullBytes = 16 << 20

// IsLow reports whether the space is low, or the inodes are nearly used up.
func (s Space) IsLow() bool { return s.HasLessThan(LowPercent) || s.LacksInodes() }

// HasLessThan reports whether less than so many percent of the space are free.
func (s Space) HasLessThan(percent uint64) bool { return s.Free/(s.Total/100+1) < percent }

// LacksInodes reports whether the inodes are nearly used up.
func (s Space) LacksInodes() bool {
	return s.Files > 0 && s.FreeFiles/(s.Files/100+1) < NearlyFullPercent
}

// IsFull reports whether writes fail, or will with the next file.
func (s Space) IsFull() bool {
	return s.HasLessThan(NearlyFullPercent) && s.Free < fullBytes || s.Files > 0 && s.FreeFiles == 0
}
