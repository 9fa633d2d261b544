package lab

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
)

// nobody is the user and the group of that name.
const nobody = 65534

// RunOnClient runs one of PostgreSQL's programs, such as pgbench, on the client, where it outlives every node. Its
// error has what the program wrote. The program is killed when ctx ends, and by Down.
func (l *Lab) RunOnClient(ctx context.Context, program string, args ...string) error {
	group := nodeCgroup(l.plan, "clients")
	if err := group.create(); err != nil {
		return err
	}
	fd, err := group.open()
	if err != nil {
		return err
	}
	defer fd.Close()
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, l.PGBin()+"/"+program, args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = "/", []string{"LC_ALL=C"}, &said, &said
	cmd.SysProcAttr = &syscall.SysProcAttr{
		// who can write nothing to the tree
		Chroot: l.plan.Tree, Credential: &syscall.Credential{Uid: nobody, Gid: nobody},
		UseCgroupFD: true, CgroupFD: int(fd.Fd()),
	}
	if err = inNetns(network{l.plan.Config.Name}.ns(Client), cmd.Start); err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		return fmt.Errorf("on the client, %s: %w: %s", program, err, strings.TrimSpace(said.String()))
	}
	return nil
}
