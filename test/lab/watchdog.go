package lab

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A host's watchdog is a timer in the power switch, so it also runs while the host is frozen. A library that is
// preloaded in the host turns an open of /dev/watchdog into a connection to it, and the ioctls into messages. It
// behaves as the kernel's Documentation/watchdog/watchdog-api.rst says of a driver with the magic close.

// ByWatchdog is Fencing.By of a reset by the host's watchdog.
const ByWatchdog = "watchdog"

const (
	watchdogDevice    = "/dev/watchdog"
	watchdogDirInNode = "/run/pgsqlms-lab-watchdog"
	watchdogLibrary   = "/usr/local/lib/pgsqlms-lab-watchdog.so"
	watchdogTimeout   = time.Minute // until another is set
)

//go:embed preload/watchdog.c
var watchdogSource string

func watchdogDir(nodeDir string) string { return filepath.Join(nodeDir, "watchdog") }

// makeWatchdogNode makes the character device by whose numbers sbd knows a watchdog. They are those of this machine's
// real one, so the device is in a file system mounted with nodev, where the kernel refuses to open it. The one that it
// covers is /dev/full.
func makeWatchdogNode() error {
	const numbered = coversDir + "/watchdog"
	if err := mknod(watchdogDevice, unix.Mkdev(1, 7)); err != nil {
		return err
	}
	if err := unix.Mknod(numbered, unix.S_IFCHR|0o600, int(unix.Mkdev(10, 130))); err != nil {
		return fmt.Errorf("mknod %s: %w", numbered, err)
	}
	if err := mount(numbered, watchdogDevice, "", unix.MS_BIND, ""); err != nil {
		return err
	}
	return mount("", watchdogDevice, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_NODEV, "")
}

// installWatchdogs compiles the library on the client, and has the nodes preload it from their first boot on.
func (l *Lab) installWatchdogs(ctx context.Context) error {
	const built = "/dev/shm/watchdog.so"
	// The client is booting, and empties /tmp meanwhile.
	o := ExecOptions{Stdin: strings.NewReader(watchdogSource), Env: []string{"TMPDIR=/dev/shm"}}
	res, err := l.Exec(ctx, Client, o, "gcc", "-pipe", "-Wall", "-Werror", "-shared", "-fPIC",
		`-DDEVICE="`+watchdogDevice+`"`, `-DSOCKET="`+watchdogDirInNode+`/socket"`, "-o", built, "-x", "c", "-")
	if err != nil {
		return err
	}
	if res.Code != 0 {
		return fmt.Errorf("compiling the watchdog's library: %s", res.Stderr)
	}
	library, err := l.ReadFile(Client, built)
	if err != nil {
		return err
	}
	return l.eachNode(func(n Node) error {
		if l.plan.isGuest(n.Name) {
			return nil
		}
		return errors.Join(l.writeToDisk(n, watchdogLibrary, library),
			l.writeToDisk(n, "/etc/ld.so.preload", []byte(watchdogLibrary+"\n")))
	})
}

// watchdog is the timer of one host.
type watchdog struct {
	generation func() int           // of the host's power
	expired    func(generation int) // resets the host, if it is still that generation

	mu      sync.Mutex
	boot    int // the generation that all below is about
	timeout time.Duration
	timer   *time.Timer // nil unless it runs
}

// listen serves one open of the device after the other.
func (w *watchdog) listen(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	l, err := net.Listen("unixpacket", filepath.Join(dir, "socket"))
	if err != nil {
		return err
	}
	go func() {
		open := make(chan struct{}, 1)
		for {
			conn, err := l.Accept()
			if err != nil {
				logf("watchdog: %v", err)
				return
			}
			go func() {
				defer conn.Close()
				select {
				case open <- struct{}{}:
					w.serve(conn)
					<-open
				case <-time.After(closeTime): // EBUSY
				}
			}()
		}
	}()
	return nil
}

// closeTime is how long an open waits for the end of the one before, which a close does not wait for.
const closeTime = time.Second

// watchdogIoctl is the message for an ioctl. Any other message is what was written to the device.
type watchdogIoctl struct {
	Mark     [4]byte
	Request  uint32
	Argument int32
}

var ioctlMark = [4]byte{0xff, 'i', 'o', 0xff}

// serve is one open of the device, until its last close.
func (w *watchdog) serve(conn net.Conn) {
	w.open()
	magic := false
	buf := make([]byte, 4096)
	for err := binary.Write(conn, binary.NativeEndian, int32(0)); err == nil; {
		var n int
		if n, err = conn.Read(buf); err != nil {
			break
		}
		var call watchdogIoctl
		if _, short := binary.Decode(buf[:n], binary.NativeEndian, &call); short == nil && call.Mark == ioctlMark {
			err = binary.Write(conn, binary.NativeEndian, w.ioctl(call))
			continue
		}
		magic = bytes.ContainsRune(buf[:n], 'V')
		w.change(w.feed)
	}
	if magic {
		w.change(w.stop)
	}
}

// open starts the timer. After a boot nothing is left of what was set before.
func (w *watchdog) open() {
	generation := w.generation()
	w.change(func() {
		if w.boot != generation {
			w.boot, w.timeout = generation, watchdogTimeout
		}
		w.start()
	})
}

// ioctl returns the call's result, or an errno as a negative number.
func (w *watchdog) ioctl(call watchdogIoctl) int32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case call.Request == unix.WDIOC_SETTIMEOUT && call.Argument > 0:
		w.timeout = time.Duration(call.Argument) * time.Second
		w.feed()
	case call.Request == unix.WDIOC_KEEPALIVE:
		w.feed()
	case call.Request == unix.WDIOC_SETOPTIONS && call.Argument == unix.WDIOS_DISABLECARD:
		w.stop()
	case call.Request == unix.WDIOC_SETOPTIONS && call.Argument == unix.WDIOS_ENABLECARD:
		w.start()
	case call.Request != unix.WDIOC_GETTIMEOUT:
		return -int32(unix.EINVAL)
	}
	return int32(w.timeout / time.Second)
}

func (w *watchdog) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *watchdog) start() {
	w.stop()
	boot := w.boot
	w.timer = time.AfterFunc(w.timeout, func() { w.expired(boot) })
}

func (w *watchdog) feed() {
	if w.timer != nil {
		w.start()
	}
}

func (w *watchdog) stop() {
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}
