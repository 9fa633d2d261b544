// Package safefile opens files in directories that another user controls. That user may have put a link, a FIFO or a
// huge file there, so only regular files are opened, no open blocks, and every read has a limit.
//
// Except for ReadAs and Disk, the functions use the credentials of the calling thread: call them within runner.AsUser.
package safefile
