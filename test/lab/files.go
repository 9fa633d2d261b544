package lab

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"pgsqlms/internal/sys/background"
)

// ReadFile reads a file of a powered node.
func (l *Lab) ReadFile(node, path string) ([]byte, error) {
	var b []byte
	err := l.inNode(node, func() (err error) {
		b, err = os.ReadFile(path)
		return err
	})
	return b, err
}

// ReadLog is what a node has written to a file, by its path in the node, with
// or without power; "" if it has written none.
func (l *Lab) ReadLog(node, path string) string {
	b, err := os.ReadFile(l.LogFile(node, path))
	if err != nil {
		return ""
	}
	return string(b)
}

// WriteFile writes a file of a powered node, with the directories above it.
// owner is "user" or "user:group" of the node, "" for root.
func (l *Lab) WriteFile(node, path string, b []byte, mode fs.FileMode, owner string) error {
	if l.plan.isGuest(node) {
		return l.writeInGuest(node, path, b, mode, owner)
	}
	return l.inNode(node, func() error {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, b, mode); err != nil {
			return err
		}
		if err := chown(path, owner); err != nil {
			return err
		}
		return os.Chmod(path, mode) // without the umask, and if it was there; a change of the owner takes set-uid away
	})
}

// PutFiles copies files of this machine into root's home directory on all nodes, and on a client that boots systemd.
func (l *Lab) PutFiles(files ...string) error {
	machines := l.Nodes()
	if l.plan.systemd() {
		machines = l.plan.hosts()
	}
	return each(machines, func(n Node) error {
		for _, file := range files {
			if err := l.putFile(n.Name, file); err != nil {
				return err
			}
		}
		return nil
	})
}

func (l *Lab) putFile(node, file string) error {
	st, err := os.Stat(file)
	if err != nil {
		return err
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return l.WriteFile(node, filepath.Join("/root", filepath.Base(file)), b, st.Mode().Perm(), "")
}

func chown(path, owner string) error {
	if owner == "" {
		owner = "root"
	}
	uid, gid, err := lookupOwner(owner)
	if err != nil {
		return err
	}
	return os.Chown(path, uid, gid)
}

// splitOwner takes "user" as "user:user".
func splitOwner(owner string) (user, group string, err error) {
	user, group, ok := strings.Cut(owner, ":")
	if !ok {
		group = user
	}
	if user == "" || group == "" {
		return "", "", fmt.Errorf("owner %q: expected user or user:group", owner)
	}
	return user, group, nil
}

// inNode runs fn with the files of a powered node.
func (l *Lab) inNode(node string, fn func() error) error {
	pid, err := l.initPid(node)
	if err != nil {
		return err
	}
	if err := inNamespacesOf(pid, fn); err != nil {
		return fmt.Errorf("on %s: %w", node, err)
	}
	return nil
}

// InstallAgent puts another file in the place of the agent under test, on all
// powered nodes.
func (l *Lab) InstallAgent(path string) error {
	return l.eachNode(func(n Node) error {
		if _, err := l.initPid(n.Name); err != nil {
			return nil // without power: its next owner of the file is the old one, and that is documented
		}
		return l.InstallAgentOn(n.Name, path)
	})
}

// InstallAgentOn does it on one node, so that its agent is another than that of
// the others.
func (l *Lab) InstallAgentOn(node, path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("agent under test: %w", err)
	}
	return l.installFile(node, b)
}

// installFile replaces the agent by a rename, because the old one may be running. People find it in the PATH, as the
// project's packages have it.
func (l *Lab) installFile(node string, b []byte) error {
	const fresh = agentPath + ".new"
	if err := l.WriteFile(node, fresh, b, 0o755, ""); err != nil {
		return err
	}
	return l.inNode(node, func() error {
		if err := os.Rename(fresh, agentPath); err != nil {
			return err
		}
		if err := os.Symlink(agentPath, commandPath); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if !bytes.Contains(b, []byte(background.AnnounceAddress)) {
			// PAF, or a test's script, cannot be the agent of the virtual IP
			return nil
		}
		return errors.Join(os.Link(agentPath, fresh), os.Rename(fresh, ipAgentPath))
	})
}

func (l *Lab) eachNode(fn func(Node) error) error { return each(l.Nodes(), fn) }

func each(nodes []Node, fn func(Node) error) error {
	errs := make([]error, len(nodes))
	done := make(chan int)
	for i, n := range nodes {
		go func() {
			errs[i] = fn(n)
			done <- i
		}()
	}
	for range nodes {
		<-done
	}
	return errors.Join(errs...)
}
