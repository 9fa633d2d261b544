package newdata

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/walfile"
)

// DataDirState is what a rejoin finds in and around a data directory. Sizes are in bytes.
type DataDirState struct {
	Layout

	Exists bool   // it exists, in its place or at Aside
	Aside  string // where an interrupted rejoin has moved it, unchanged; usually empty
	Empty  bool   // it has no entries
	// it may have a backup_label: a copy that has not been started is not consistent, whatever pg_control says
	Labeled    bool
	Foreign    bool   // its entries are not PostgreSQL's
	Contested  string // complete data of an interrupted rejoin whose place is taken by something else; usually empty
	Work       string // the work directory
	Unfinished bool   // a rejoin was interrupted or is running
	Changed    bool   // that rejoin has begun to change the data in place
	Filled     bool   // and they only lack the node's own files
	SafetyCopy string // the complete copy from before that change; empty if there is none
	OwnApart   string // the saved own files, if they count instead of those in the data directory; usually empty
	Size       uint64 // of the files in the data directory, not following links
	Sized      bool   // Size, Own and Left are complete; false after a timeout or an unreadable directory
	Own        uint64 // of the node's own files in it
	OwnErr     error  // why the system user cannot read one of those
	Left       uint64 // of the leftovers in Work that are removed before new data are made
	FreeInside uint64 // like Free, but on the file system of the data directory

	MountedWork []string  // mount points at or in Work
	Unmounted   []string  // mount points in /etc/fstab at, above or below it that are not mounted
	Unremovable string    // a directory in the data directory that the system user cannot empty; empty if there is none
	StuckInWork string    // the same for Work
	Slots       []OwnSlot // the instance's own slots, which neither pg_rewind nor a copy preserves
	Unarchived  []string  // WAL files that still wait to be archived
	Segment     uint64    // segment size, from those files; 0 without one
	WAL         []Segment // the segments in pg_wal
	// the directory of pg_wal or of a tablespace, if it has nothing of this instance; usually empty
	Vacant      string
	VacantMount []string // mount points in /etc/fstab at, above or below Vacant that are not mounted
	LostMounts  []string // mount points that half-changed data had, and that are not mounted; see VolumesFile
	Files       Files    // on all volumes; not looked at in half-changed data
}

// Elsewhere describes the parts of a data directory that are stored outside it.
type Elsewhere struct {
	WALLink     string // where pg_wal leads, when it is a link
	Tablespaces int    // links of pg_tblspc
	Relative    string // one of these links that is relative, and so breaks when the data directory is moved
}

// State inspects the data directory as the system user. It adds up the size of every file, which takes a while with
// very many; ctx limits that, and its end is not an error.
func (d *DataDir) State(ctx context.Context) (DataDirState, error) {
	return d.inspect(func(p *DataDirState, dir string, leftovers []string) error {
		return p.measure(ctx, dir, leftovers)
	})
}

// measureFunc completes a state, given the place of the data and the leftovers that would be removed.
type measureFunc func(p *DataDirState, dir string, leftovers []string) error

func (d *DataDir) inspect(measure measureFunc) (p DataDirState, err error) {
	mounted, mountsErr := d.mounts() // these two are read as root
	fstab, fstabErr := readFstab()
	err = d.asUser(func() error {
		p, err = d.dataDirState(mounted, fstab, measure)
		return err
	})
	return p, errors.Join(mountsErr, fstabErr, err)
}

func (d *DataDir) dataDirState(mounted []string, fstab string, measure measureFunc) (p DataDirState, err error) {
	if p.DataDir, err = d.cfg.RealDataDir(); err != nil {
		return p, err
	}
	p.Work = p.DataDir + datadir.RejoinSuffix
	parent := filepath.Dir(p.DataDir)
	_, err = os.Lstat(p.Work)
	p.Unfinished = err == nil
	p.Writable = syscall.Faccessat(unix.AT_FDCWD, parent, unix.W_OK|unix.X_OK, unix.AT_EACCESS) == nil
	p.Closed = isClosed(parent)
	if p.Free, err = volumes.FreeSpace(parent); err != nil {
		return p, err
	}
	if p.FreeInside, err = volumes.FreeSpace(p.DataDir); err != nil { // it may be missing
		p.FreeInside = p.Free
	}
	p.Mounted, p.MountedWork = within(mounted, p.DataDir), within(mounted, p.Work)
	p.Unmounted = volumes.Unmounted(fstab, mounted, p.DataDir)
	found, err := contentsOf(p.DataDir)
	if err != nil {
		p.Exists = true // though not as a readable directory
		return p, err
	}
	dir, leftovers := p.place(found)
	spaces := linkedTablespaces(dir)
	if p.Exists {
		if other, err := otherDevice(dir, parent); err != nil {
			return p, err
		} else if other && len(p.Mounted) == 0 {
			p.Mounted = []string{dir}
		}
		p.Elsewhere, p.NestedLink, p.Unreadable = elsewhere(dir), nestedLink(dir, spaces),
			unreadableLostAndFound(dir, spaces)
	}
	if p.Exists && !p.Changed { // otherwise these may be the primary's
		p.Slots, p.Unarchived, p.SharedSpace = slotsOf(dir), datadir.Unarchived(dir), sharedTablespace(spaces)
		p.Segment = datadir.SegmentSize(dir, p.Unarchived)
	}
	if err := p.inspectVolumes(dir, spaces, mounted, fstab); err != nil {
		return p, err
	}
	err = measure(&p, dir, leftovers)
	return p, err
}

// inspectVolumes looks for volumes that are not mounted, and for what shares that of pg_wal.
func (p *DataDirState) inspectVolumes(dir string, spaces Tablespaces, mounted []string, fstab string) (err error) {
	if p.Changed {
		p.LostMounts, err = missingVolumes(p.Work, mounted)
		return err
	}
	if p.OtherInWAL, p.Vacant = foreignInWAL(dir), vacantPlace(dir, spaces); p.Vacant != "" {
		p.VacantMount = volumes.Unmounted(fstab, mounted, safefile.Resolve(p.Vacant))
	}
	return nil
}

// place returns where the data are, and which leftovers in Work are removed before new data are made.
func (p *DataDirState) place(found contents) (dir string, leftovers []string) {
	if note, changed := readNote(p.Work); changed {
		p.Exists, p.Changed, p.Filled, p.OwnApart = found != contentsNone, true,
			note.Filled && found == contentsComplete, filepath.Join(p.Work, ownFiles)
		p.SafetyCopy = completeSafetyCopy(p.DataDir)
		return p.DataDir, nil
	}
	whole := isMarkedComplete(p.Work)
	switch {
	case found == contentsNone, found == contentsEmpty && (whole || hasOwn(p.Work)): // see takeBack
		if whole {
			p.Exists, p.Aside = true, filepath.Join(p.Work, newData)
			return p.Aside, []string{filepath.Join(p.Work, oldData)} // this node's own files stay
		}
		p.Elsewhere = notedElsewhere(filepath.Join(p.Work, elsewhereMarker))
	case whole && found != contentsComplete:
		p.Contested = filepath.Join(p.Work, newData)
		fallthrough
	default:
		p.Exists, p.Foreign = true, found == contentsForeign
	}
	if needsOwn(p.Work, found) {
		if p.Exists && hasOwn(p.Work) {
			p.OwnApart = filepath.Join(p.Work, ownFiles)
		}
		return p.DataDir, []string{filepath.Join(p.Work, oldData), filepath.Join(p.Work, newData)}
	}
	if back := safetyCopyOf(p.DataDir); back != "" && found == contentsComplete { // see dropSafetyCopy
		return p.DataDir, []string{p.Work, back}
	}
	return p.DataDir, []string{p.Work}
}

// measure fills in the sizes, and checks that the node's own files can be read.
func (p *DataDirState) measure(ctx context.Context, dir string, leftovers []string) error {
	var errs []error
	if p.Exists {
		names, err := safefile.ListNames(dir)
		errs = append(errs, err)
		p.Empty, p.Labeled = err == nil && len(names) == 0, err != nil || slices.Contains(names, "backup_label")
		p.Own, err = readableSize(ctx, dir, names)
		if ctx.Err() == nil {
			p.OwnErr = err
		}
		p.WAL, _ = walfile.ListWritten(ctx, filepath.Join(dir, walDir)) // only for an estimate
		var found scan
		if p.Changed {
			found = scanFiles(ctx, dir, noLinks)
		} else {
			found = scanFiles(ctx, dir, dataLinks)
			p.Files = found.Files
		}
		p.Size, p.Unremovable, errs = found.inside.bytes, found.inside.stuck, append(errs, found.inside.err)
	}
	for _, left := range leftovers {
		if about, err := os.Lstat(left); err == nil && !about.IsDir() { // a file or a link is simply removed
			continue
		}
		found := scanFiles(ctx, left, noLinks).inside
		p.Left += found.bytes
		p.StuckInWork, errs = cmp.Or(p.StuckInWork, found.stuck), append(errs, found.err)
	}
	err := errors.Join(errs...)
	if p.Sized = err == nil && ctx.Err() == nil; ctx.Err() != nil {
		return nil
	}
	return err
}

// elsewhere reads the pg_wal and tablespace links of a data directory.
func elsewhere(dir string) (e Elsewhere) {
	links := []string{"pg_wal"}
	if spaces, err := safefile.ListNames(filepath.Join(dir, "pg_tblspc")); err == nil {
		e.Tablespaces = len(spaces)
		for _, name := range spaces {
			links = append(links, filepath.Join("pg_tblspc", name))
		}
	}
	for n, name := range links {
		target, err := os.Readlink(filepath.Join(dir, name))
		if err != nil {
			continue
		}
		if n == 0 {
			e.WALLink = target
		}
		if !filepath.IsAbs(target) {
			e.Relative = name
		}
	}
	return e
}

// SlotKind is the type of a replication slot.
type SlotKind string

// The kinds of slots.
const (
	SlotUnknown  SlotKind = "unknown"
	SlotPhysical SlotKind = "physical"
	SlotLogical  SlotKind = "logical"
)

// OwnSlot is a replication slot as recorded in the data directory.
type OwnSlot struct {
	Name string
	Kind SlotKind
}

// slotsOf returns the persistent slots in a data directory; none if pg_replslot cannot be read.
func slotsOf(dir string) (found []OwnSlot) {
	all := filepath.Join(dir, "pg_replslot")
	names, _ := safefile.ListNames(all)
	slices.Sort(names)
	for _, name := range names {
		if !query.IsSlotName(name) {
			continue
		}
		state, _ := safefile.Read(filepath.Join(all, name, "state"), safefile.MaxSmall)
		if kind, lasts := readSlotState(state, name); lasts {
			found = append(found, OwnSlot{name, kind})
		}
	}
	return found
}

// Layout of the start of a slot's state file (ReplicationSlotOnDisk and ReplicationSlotPersistentData in slot.c and
// slot.h, the same since 9.4): the magic number, the checksum, the version and the length; then the name, the
// database's OID, and the persistency.
const (
	slotMagic      = 0x1051CA1
	slotNameAt     = 4 * 4
	slotNameLength = 64 // NAMEDATALEN
	slotDatabaseAt = slotNameAt + slotNameLength
	slotLastsAt    = slotDatabaseAt + 4
	slotPersistent = 0 // RS_PERSISTENT
	slotTemporary  = 2 // RS_TEMPORARY; 1 is a slot being created
)

// readSlotState returns a slot's kind and whether it is persistent. A state file that cannot be parsed gives
// SlotUnknown and counts as persistent.
func readSlotState(state []byte, name string) (kind SlotKind, lasts bool) {
	number := func(at int) uint32 { return binary.NativeEndian.Uint32(state[at:]) }
	if len(state) < slotLastsAt+4 || number(0) != slotMagic {
		return SlotUnknown, true
	}
	written, _, _ := bytes.Cut(state[slotNameAt:slotDatabaseAt], []byte{0})
	database, persistency := number(slotDatabaseAt), number(slotLastsAt)
	switch {
	case string(written) != name || persistency > slotTemporary: // the layout is different
		return SlotUnknown, true
	case database == 0:
		return SlotPhysical, persistency == slotPersistent
	}
	return SlotLogical, persistency == slotPersistent
}

// elsewhereNote returns dir's Elsewhere as JSON. It is saved before the data directory is changed, so that the next
// rejoin knows it even if the directory is gone.
func elsewhereNote(dir string) string {
	text, _ := json.Marshal(elsewhere(dir)) // cannot fail for strings and a number
	return string(text)
}

// notedElsewhere reads the saved Elsewhere, if there is one.
func notedElsewhere(path string) (e Elsewhere) {
	if text, err := safefile.Read(path, safefile.MaxSmall); err == nil {
		_ = json.Unmarshal(text, &e) // a damaged file gives the zero value
	}
	return e
}

// readableSize adds up the sizes of the node's own files among names, and checks that each can be opened.
func readableSize(ctx context.Context, dir string, names []string) (bytes uint64, err error) {
	for _, name := range names {
		if !isOwn(name) {
			continue
		}
		err := filepath.WalkDir(filepath.Join(dir, name), func(path string, d fs.DirEntry, err error) error {
			if err == nil {
				err = ctx.Err()
			}
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			f, err := safefile.Open(path, os.O_RDONLY, 0)
			if err != nil {
				return ignoreNotExist(err)
			}
			defer f.Close()
			info, err := f.Stat()
			if err == nil {
				bytes += uint64(max(info.Size(), 0))
			}
			return err
		})
		if ignoreNotExist(err) != nil {
			return bytes, err
		}
	}
	return bytes, nil
}

// ignoreNotExist returns err, or nil if it means that a file does not exist.
func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func otherDevice(a, b string) (bool, error) {
	var x, y syscall.Stat_t
	err := errors.Join(syscall.Stat(a, &x), syscall.Stat(b, &y))
	return x.Dev != y.Dev, err
}
