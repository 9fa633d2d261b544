package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	// maxOutput caps what is kept of each output stream, in bytes.
	maxOutput = 8 << 20
	// outputDelay is how long a finished or killed program's output is still waited for. A descendant that keeps the
	// pipe open, as a server started from here does, would otherwise block us for as long as it runs.
	outputDelay = time.Second
)

// ErrOutputTooLarge means that a program's output exceeded the limit, so what was read is incomplete.
var ErrOutputTooLarge = errors.New("more output than 8 MiB")

// ErrNotRun means that a program gave no result because of the machine's state: it could not be started for lack of
// memory, processes or file descriptors, or was killed by a signal, as by the OOM killer. A retry may succeed. A
// program that is missing, not executable or not a program gives a different error.
var ErrNotRun = errors.New("the program did not come to its end")

// notRun marks an error as ErrNotRun and keeps its message.
type notRun struct{ error }

func (e notRun) Is(target error) bool { return target == ErrNotRun }
func (e notRun) Unwrap() error        { return e.error }

// Cmd is a program to run.
type Cmd struct {
	Path string   // absolute; no PATH is ever searched and no shell asked
	Args []string // without the program's name
	User *User    // whose credentials it gets; nil for this process's own
	Env  []string // KEY=value, on top of the clean environment
	Dir  string   // "/" when empty

	// Forks makes what the program has started end with it, also if this process is killed.
	Forks bool

	// Inherited replaces the clean environment if it is set; see the function Inherited.
	Inherited []string

	// Stdin is the program's input, which is empty if this is nil.
	Stdin *os.File

	// Stdout and Stderr, when set, receive the output directly instead of the Result. They are files because a server
	// started by the program inherits them, and a pipe would tie us to its lifetime.
	Stdout, Stderr *os.File
}

// Result is the output and exit code of a program that ran to completion.
type Result struct {
	Stdout, Stderr string
	Code           int // exit code, 0 to 255
}

// Run starts the program and waits for its end. An exit code other than zero
// is a Result, not an error. An error means that the program could not be
// started, was killed by a signal (see ErrNotRun), wrote too much, or had not ended
// when ctx did: then its whole process group is killed, and the error wraps ctx.Err().
// When this process is killed, so is the program, though what it has started only with Cmd.Forks.
//
// The program gets a clean environment (LC_ALL=C, a fixed PATH, HOME, USER and
// LOGNAME of the user, and Env), and a session of its own.
func Run(ctx context.Context, c Cmd) (Result, error) {
	if err := ctx.Err(); err != nil {
		return Result{}, fmt.Errorf("%s not started: %w", c.Path, err)
	}
	cmd, err := build(ctx, c)
	if err != nil {
		return Result{}, err
	}
	// The kernel sends Pdeathsig when the thread that started the program exits, not the process. So the thread stays
	// locked: otherwise AsUser could take it over, and it would exit when that work is done.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	cmd.Cancel = func() error { return killGroup(cmd.Process.Pid) }
	cmd.WaitDelay = outputDelay
	direct(cmd, c.Stdin, nil, nil)
	stdout, stderr := capture(&cmd.Stdout, c.Stdout), capture(&cmd.Stderr, c.Stderr)
	if err = cmd.Start(); err == nil {
		if c.Forks {
			endGroup := watchGroup(ctx, c.User, cmd.Process.Pid)
			defer endGroup()
		}
		err = cmd.Wait()
	}
	result := Result{Stdout: stdout.String(), Stderr: stderr.String()}
	if cmd.ProcessState != nil {
		result.Code = cmd.ProcessState.ExitCode()
	}
	if err = outcome(ctx, cmd, err); err == nil && stdout.cut {
		err = fmt.Errorf("%s: %w", c.Path, ErrOutputTooLarge)
	}
	return result, err
}

// watchGroup starts a shell that kills a process group when its input ends: when this process dies, or calls end. If
// the shell cannot be started, the program runs without it.
func watchGroup(ctx context.Context, user *User, group int) (end func()) {
	shell, err := build(context.WithoutCancel(ctx), Cmd{
		Path: "/bin/sh", Args: []string{"-c", "read _; kill -9 -" + strconv.Itoa(group)}, User: user,
	})
	if err != nil {
		return func() {}
	}
	input, err := shell.StdinPipe()
	if err != nil || shell.Start() != nil {
		return func() {}
	}
	return func() { _, _ = input.Close(), shell.Wait() } // it fails if the group is empty, as it usually is
}

// build prepares what Run and Start have in common.
func build(ctx context.Context, c Cmd) (*exec.Cmd, error) {
	if !filepath.IsAbs(c.Path) {
		return nil, fmt.Errorf("program %q: expected an absolute path", c.Path)
	}
	credential, err := credentialFor(c.User)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.Path, err)
	}
	cmd := exec.CommandContext(ctx, c.Path, c.Args...)
	cmd.Env = environment(c.User, c.Inherited, c.Env)
	cmd.Dir = c.Dir
	if cmd.Dir == "" {
		cmd.Dir = "/"
	}
	// A session is a process group, too. SELinux denies setpgid(2) to a confined PostgreSQL, which runs this program as
	// its restore_command, and has no rule for setsid(2).
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: credential, Setsid: true}
	return cmd, nil
}

// outcome converts an error of os/exec into the errors that Run documents.
func outcome(ctx context.Context, cmd *exec.Cmd, err error) error {
	var exit *exec.ExitError
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay) && cmd.ProcessState.Exited():
		return nil
	case errors.As(err, &exit) && exit.Exited():
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s did not end in time and was killed: %w", cmd.Path, ctx.Err())
	case exit != nil && crashed(exit):
		return fmt.Errorf("%s broke off: %w", cmd.Path, exit)
	case exit != nil:
		return notRun{fmt.Errorf("%s was ended from outside: %w", cmd.Path, exit)}
	}
	return notStarted(cmd.Path, err)
}

// crashed reports whether a program died from a fault of its own, which will happen again.
func crashed(exit *exec.ExitError) bool {
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && slices.Contains([]syscall.Signal{syscall.SIGILL, syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGSYS},
		status.Signal())
}

// notStarted returns the error for a program that could not be started. Errors of execve(2) about the program itself
// are permanent; all others are marked as ErrNotRun.
func notStarted(path string, err error) error {
	said := fmt.Errorf("cannot run %s: %w", path, err)
	for _, lasting := range []error{
		syscall.ENOENT, syscall.ENOTDIR, syscall.ELOOP, syscall.ENAMETOOLONG, // it is missing
		// it is not a program, or we may not run it
		syscall.EACCES, syscall.EPERM, syscall.ENOEXEC, syscall.EINVAL, syscall.EISDIR, syscall.ELIBBAD,
	} {
		if errors.Is(err, lasting) {
			return said
		}
	}
	return notRun{said}
}

// killGroup ends a program with all it started, unless they left its group.
func killGroup(pid int) error {
	err := syscall.Kill(-pid, syscall.SIGKILL)
	if errors.Is(err, syscall.ESRCH) {
		return os.ErrProcessDone
	}
	return err
}

// FirstLine returns the first line of a program's output, for an error's text.
func FirstLine(output string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(output), "\n")
	return strings.TrimSpace(line)
}
