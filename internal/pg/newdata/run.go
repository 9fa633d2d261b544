package newdata

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/pattern"
)

// ErrStalled means that one of PostgreSQL's programs has reported no progress for too long.
var ErrStalled = errors.New("no progress")

// untilStalled returns a context that ends with ErrStalled if alive is not called for stall.
func untilStalled(ctx context.Context, stall time.Duration) (_ context.Context, alive func(), end func(cause error)) {
	ctx, cancel := context.WithCancelCause(ctx)
	watch := time.AfterFunc(stall, func() { cancel(fmt.Errorf("%w for %s", ErrStalled, stall)) })
	return ctx, func() { watch.Reset(stall) }, func(cause error) { watch.Stop(); cancel(cause) }
}

// Progress receives the bytes done and the total. The total is 0 while unknown, and may grow.
type Progress func(done, total uint64)

func contains(lines []string, text string) bool {
	return slices.ContainsFunc(lines, func(line string) bool { return strings.Contains(line, text) })
}

// progressLine matches a progress line of pg_basebackup or pg_rewind.
var progressLine = pattern.New(`^\s*(\d+)/(\d+) kB \(\d+%\)`)

// maxTail is how many lines of a program's output are kept, the last ones.
const maxTail = 20

// toolOutput is the output of a program.
type toolOutput struct {
	tail     []string // the last lines, without those of progress
	working  bool     // it has started changing data; see rewindBeginsText
	complete bool     // it was read to its end
	failed   bool     // the program itself ended with an error
}

// keep adds a line to the tail.
func (o *toolOutput) keep(line string) {
	if line != "" {
		o.tail = append(o.tail, line)
		o.tail = o.tail[max(0, len(o.tail)-maxTail):]
	}
}

// rewindBeginsText is what pg_rewind says under --progress, from 12 to 18, after its checks and before its first
// change: "this is the point of no return" in pg_rewind.c.
const rewindBeginsText = "need to copy"

// ErrConnectionLost means that a program could not connect to the server, or lost the connection, or was disconnected.
// That says nothing about the data.
var ErrConnectionLost = errors.New("the connection to the server failed")

// connectionTrouble are libpq's messages for a failed connection, from 12 to 18, and the start of a server's last
// message.
var connectionTrouble = []string{
	"could not connect to server", "connection to server", "server closed the connection",
	"no connection to the server", "connection pointer is NULL", "could not receive data from server",
	"could not send data to server", "could not translate host name", "SSL error", "SSL SYSCALL error",
	"timeout expired", "terminating connection", "FATAL:",
}

// runTool runs one of PostgreSQL's programs and passes its progress on. Only progress counts as a sign of life. The
// error wraps ErrConnectionLost if the output indicates that.
func (d *DataDir) runTool(
	ctx context.Context, name string, args, env []string, stall time.Duration, told Progress,
) (toolOutput, error) {
	said, err := d.runWatched(ctx, d.cfg.Program(name), args, env, stall,
		func(output *os.File, alive func()) toolOutput { return readProgress(output, alive, told) })
	if said.failed && slices.ContainsFunc(connectionTrouble, func(words string) bool {
		return contains(said.tail, words)
	}) {
		err = fmt.Errorf("%w: %w", ErrConnectionLost, err)
	}
	return said, err
}

// runWatched runs a program as the system user, and kills it with ErrStalled after stall without a sign of life. read
// consumes the output and reports those signs. The error quotes the output.
func (d *DataDir) runWatched(
	ctx context.Context, path string, args, env []string, stall time.Duration,
	read func(output *os.File, alive func()) toolOutput,
) (toolOutput, error) {
	name := filepath.Base(path)
	reading, writing, err := os.Pipe()
	if err != nil {
		return toolOutput{complete: true}, err
	}
	defer reading.Close()
	ctx, alive, end := untilStalled(ctx, stall)
	defer end(nil)
	output := make(chan toolOutput, 1)
	go func() { output <- read(reading, alive) }()
	out, err := runner.Run(ctx, runner.Cmd{
		Path: path, Args: args, User: &d.cfg.User, Stdout: writing, Stderr: writing,
		Forks: true, // pg_basebackup's WAL streamer would fill the disk
		// pg_rewind runs restore_command
		Inherited: d.cfg.ServerEnvironment(), Env: append([]string{"LC_ALL=C"}, env...),
	})
	writing.Close()
	_ = reading.SetReadDeadline(time.Now().Add(outputWait))
	said := <-output
	switch {
	case errors.Is(context.Cause(ctx), ErrStalled):
		return said, fmt.Errorf("%s: %w", name, context.Cause(ctx))
	case err == nil && out.Code != 0:
		said.failed = true
		err = Failed(name, out.Code, said.tail...)
	}
	return said, err
}

// ToolError is the failure of one of PostgreSQL's programs.
type ToolError struct {
	name string
	code int
	tail []string
}

// Failed returns the error of a program that has ended with this exit code and these last lines.
func Failed(name string, code int, tail ...string) *ToolError {
	return &ToolError{name: name, code: code, tail: tail}
}

func (e *ToolError) Error() string {
	return fmt.Sprintf("%s ended with exit code %d: %s", e.name, e.code, strings.Join(e.tail, "; "))
}

// Cause returns the last line of the program's output, which says why it has failed; empty if there is none.
func (e *ToolError) Cause() string { return strings.Join(e.tail[max(0, len(e.tail)-1):], "") }

// outputWait limits reading after a program has exited, in case a child still holds the pipe. What is already in the
// pipe is read at once.
const outputWait = time.Second

// readProgress reads a program's output to its end and reports its progress.
func readProgress(output *os.File, alive func(), told Progress) (said toolOutput) {
	text := bufio.NewScanner(output)
	text.Split(splitLines)
	last := ""
	for text.Scan() {
		line := strings.TrimSpace(text.Text())
		m := progressLine.FindStringSubmatch(line)
		if said.working = said.working || m != nil || strings.Contains(line, rewindBeginsText); m == nil {
			said.keep(line)
			continue
		}
		if m[1] != last { // a stalled program keeps printing the same number
			last = m[1]
			alive()
		}
		if told != nil {
			done, _ := strconv.ParseUint(m[1], 10, 53)
			total, _ := strconv.ParseUint(m[2], 10, 53)
			told(done<<10, total<<10)
		}
	}
	said.complete = text.Err() == nil
	return said
}

// splitLines splits at line ends and at carriage returns.
func splitLines(data []byte, atEOF bool) (advance int, token []byte, err error) {
	if n := bytes.IndexAny(data, "\r\n"); n >= 0 {
		return n + 1, data[:n], nil
	}
	if atEOF && len(data) > 0 {
		return len(data), data, nil
	}
	return 0, nil, nil
}
