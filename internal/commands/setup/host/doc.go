// Package host plans the changes to the operating system: systemd's drop-ins, package holds, and the end of the
// distribution's own service.
package host
