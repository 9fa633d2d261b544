// Package released builds the agents of earlier releases out of the checkout's history, for the tests that have them
// work beside the newest.
package released

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The commits of 0.1.0, 0.2.0, 0.3.0 and 0.4.0, which have no tags.
const (
	First  = "43b5798dc996a1eb1fa5f8ace97919159675fae2"
	Second = "54b205ea61840d5cfb6bb7b864a8bc32a5d3cb91"
	Third  = "ec39e7f828d017a4625e16d1366a1a5348abe0d1"
	Fourth = "884ef9bc3d632a186b0c497e38743bf6901f4b3a"
)

// ErrNoHistory is that of a checkout which lacks the commits of releases.
var ErrNoHistory = errors.New(`this checkout has no history, so no earlier release can be tested beside the newest; ` +
	`"git fetch --unshallow --tags" gets it`)

// Versions are the releases that the commit of the checkout goes back to, the oldest first. Candidates are none.
func Versions(ctx context.Context) ([]string, error) {
	if _, err := git(ctx, "cat-file", "-e", First+"^{commit}"); err != nil {
		return nil, fmt.Errorf("%w (%w)", ErrNoHistory, err)
	}
	tags, err := git(ctx, "tag", "--list", "v[0-9]*", "--no-contains", "HEAD", "--merged", "HEAD", "--sort",
		"version:refname")
	versions := []string{First, Second, Third, Fourth}
	for _, tag := range strings.Fields(string(tags)) {
		if !strings.Contains(tag, "-") {
			versions = append(versions, tag)
		}
	}
	return versions, err
}

// Sources puts what a release's agent is built from into a directory.
func Sources(ctx context.Context, version, dir string) error {
	archive, err := git(ctx, "archive", version, "cmd", "internal", "metadata", "go.mod", "go.sum")
	if err != nil {
		return err
	}
	return unpack(archive, dir)
}

// Build builds a release's agent as it is installed on nodes: static.
func Build(ctx context.Context, version, to string) error {
	dir, err := os.MkdirTemp("", "pgsqlms-released")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := Sources(ctx, version, dir); err != nil {
		return err
	}
	if to, err = filepath.Abs(to); err != nil {
		return err
	}
	return build(ctx, dir, to)
}

func build(ctx context.Context, dir, to string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", to,
		"./cmd/pgsqlms")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building the agent in %s: %w\n%s", dir, err, out)
	}
	return nil
}

// git runs in the checkout, whoever owns it.
func git(ctx context.Context, args ...string) ([]byte, error) {
	top, err := root()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "git", append([]string{"-c", "safe.directory=" + top, "-C", top}, args...)...)
	out, err := cmd.Output()
	var ended *exec.ExitError
	if errors.As(err, &ended) {
		err = fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(ended.Stderr))
	}
	return out, err
}

// root is the directory of the checkout. Tests run in that of their package.
func root() (string, error) {
	dir, err := os.Getwd()
	for ; err == nil && dir != "/"; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
	}
	return "", errors.Join(err, errors.New("not in a checkout: found no go.mod in this directory and those above"))
}

func unpack(archive []byte, dir string) error {
	for files := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if h.Typeflag != tar.TypeReg {
			continue
		}
		text, err := io.ReadAll(files)
		path := filepath.Join(dir, filepath.Clean("/"+h.Name))
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755)); err == nil {
			err = os.WriteFile(path, text, 0o644)
		}
		if err != nil {
			return err
		}
	}
}
