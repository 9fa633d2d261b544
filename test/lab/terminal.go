package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Answer is a line that a person types when a prompt has appeared.
type Answer struct{ Prompt, Line string }

// Converse runs argv on a terminal of the node, and gives the answers in their order, each after its prompt.
// Result.Stdout is what the terminal showed. A prompt that has not appeared when the command ends is an error.
func (l *Lab) Converse(
	ctx context.Context, node string, o ExecOptions, answers []Answer, argv ...string,
) (Result, error) {
	var keyboard, terminal *os.File
	at := node
	if l.plan.isGuest(node) { // ssh connects the client's terminal to one of the guest
		at = Client
	} else {
		argv = append([]string{"setsid", "--ctty", "--wait"}, argv...)
	}
	err := l.inNode(at, func() (err error) {
		keyboard, terminal, err = openTerminal()
		return err
	})
	if err != nil {
		return Result{}, err
	}
	defer keyboard.Close() // which hangs up on whatever still runs
	d := &dialogue{keyboard: keyboard, left: answers}
	read := make(chan struct{})
	go func() {
		_, _ = io.Copy(d, keyboard) // it ends with EIO when nobody has the terminal open, or at the deadline
		close(read)
	}()
	o.Stdin, o.Stdout, o.Stderr, o.Terminal = terminal, terminal, terminal, true
	o.Env = append([]string{"TERM=dumb", "PAGER=cat"}, o.Env...)
	res, err := l.Exec(ctx, node, o, argv...)
	terminal.Close()
	err = errors.Join(err, keyboard.SetReadDeadline(time.Now().Add(2*time.Second))) // for what the command left running
	<-read
	res.Stdout = strings.ReplaceAll(d.shown.String(), "\r\n", "\n")
	if err == nil && len(d.left) > 0 {
		err = fmt.Errorf("on %s: exit code %d without the prompt %q", node, res.Code, d.left[0].Prompt)
	}
	if err != nil {
		err = fmt.Errorf("%w; the terminal showed:\n%s", err, res.Stdout)
	}
	return res, err
}

// openTerminal returns both sides of a new pseudoterminal.
func openTerminal() (master, slave *os.File, err error) {
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("/dev/ptmx: %w", err)
	}
	master = os.NewFile(uintptr(fd), "/dev/ptmx")
	n, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	err = errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0),
		unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: 120}))
	if err == nil {
		slave, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	}
	if err != nil {
		master.Close()
		return nil, nil, fmt.Errorf("a new terminal: %w", err)
	}
	return master, slave, nil
}

// dialogue is written what a terminal shows, and types the answers.
type dialogue struct {
	keyboard io.Writer
	left     []Answer
	shown    strings.Builder
	answered int // how much of shown had appeared at the last answer
}

func (d *dialogue) Write(b []byte) (int, error) {
	d.shown.Write(b)
	if len(d.left) == 0 || !strings.Contains(d.shown.String()[d.answered:], d.left[0].Prompt) {
		return len(b), nil
	}
	line := d.left[0].Line
	d.left, d.answered = d.left[1:], d.shown.Len()
	_, err := io.WriteString(d.keyboard, line+"\n")
	return len(b), err
}
