// Package systemd asks the service manager about its units: their properties, the unit of a process, and the mounts
// that a service waits for. It changes nothing.
package systemd
