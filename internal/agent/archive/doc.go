// Package archive keeps the WAL archive without gaps across promotions. It owns the attributes archived and archive-gap, and the
// archiver's marks.
package archive
