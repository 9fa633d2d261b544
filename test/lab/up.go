package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Up builds a lab and returns when it is ready. When it fails, or when ctx
// ends, it takes away what it made, unless cfg.Keep is set. progress, which may
// be nil, is told each step.
func Up(ctx context.Context, cfg Config, progress func(string)) (*Lab, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if missing := Requirements(); len(missing) > 0 {
		return nil, requirementsError(missing)
	}
	p, err := planFor(ctx, cfg, progress)
	if err != nil {
		return nil, err
	}
	lock, err := lockLab(ctx, cfg.Name)
	if err != nil {
		return nil, err
	}
	defer lock.unlock()
	l, err := newLab(p, progress)
	if err != nil {
		return nil, err
	}
	if err := l.build(ctx); err != nil {
		return nil, l.failed(err, lock)
	}
	return l, nil
}

// planFor makes the trees that a lab needs, and returns what of its plan follows from them.
func planFor(ctx context.Context, cfg Config, progress func(string)) (plan, error) {
	if cfg.Systemd != "" {
		return planHosts(ctx, cfg, progress)
	}
	tree, err := treeFor(ctx, cfg, progress)
	if err != nil {
		return plan{}, err
	}
	facts, err := readFacts(tree)
	if err == nil && cfg.BinDir != "" {
		facts.PostgreSQL, err = majorOf(ctx, cfg.BinDir)
	}
	return plan{Config: cfg, Tree: tree, Facts: facts}, err
}

func treeFor(ctx context.Context, cfg Config, progress func(string)) (string, error) {
	return Tree(ctx, cfg.Suite, progress, slices.Concat(systemOf(cfg.Agent).packages(), cfg.Packages)...)
}

// lockLab keeps two programs from building or taking away the same lab at once.
func lockLab(ctx context.Context, name string) (*fileLock, error) {
	if err := os.MkdirAll(stateRoot(), 0o755); err != nil {
		return nil, fmt.Errorf("lab state: %w", err)
	}
	return lockFile(ctx, filepath.Join(stateRoot(), "."+name+".lock"))
}

// ErrExists is Up's when there is a lab of that name. It may be somebody else's.
var ErrExists = errors.New("is there already")

// newLab writes down what is going to be made, before any of it is.
func newLab(p plan, progress func(string)) (*Lab, error) {
	cfg := p.Config
	dir := stateDir(cfg.Name)
	if exists(planFile(dir)) {
		return nil, fmt.Errorf("a lab called %s %w (in %s): take it down first, or choose another name", cfg.Name,
			ErrExists, dir)
	}
	cg, err := cgroupDir(cfg.Name)
	if err != nil {
		return nil, err
	}
	p.Cgroup, p.Made = cg, time.Now().UTC()
	l := &Lab{dir: dir, plan: p, say: quiet(progress)}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	if err := l.plan.write(dir); err != nil || !cfg.Tied {
		return l, err
	}
	return l, l.watch()
}

// failed cleans up after an error, keeping the logs where the error names them.
func (l *Lab) failed(cause error, lock *fileLock) error {
	if l.plan.Config.Keep {
		return fmt.Errorf("%w\nthe lab %s was kept as it is: lab down --name %s takes it away", cause,
			l.plan.Config.Name, l.plan.Config.Name)
	}
	if !errors.Is(cause, context.Canceled) { // whoever gave up does not want to know why
		if logs, err := l.saveLogs(); err == nil {
			cause = fmt.Errorf("%w\nlogs of all nodes: %s", cause, logs)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := l.remove(ctx, lock); err != nil {
		return errors.Join(cause, fmt.Errorf("and taking the lab away: %w", err))
	}
	return cause
}

// build makes the parts in the order in which they need each other.
func (l *Lab) build(ctx context.Context) error {
	for _, s := range l.steps() {
		start := time.Now()
		if err := s.do(ctx); err != nil {
			return fmt.Errorf("bringing up the lab %s, step %s: %w", l.plan.Config.Name, s.name, err)
		}
		l.say(fmt.Sprintf("%-10s %4.1f s", s.name, time.Since(start).Seconds()))
	}
	return nil
}

func (l *Lab) steps() []step {
	if l.plan.systemd() {
		return []step{{"boot", l.bootHosts}, {"equip", l.equipHosts}}
	}
	if l.plan.Config.Init {
		return slices.Concat([]step{{"nodes", l.startNodes}, {"PostgreSQL", l.makeDebiansInstance}},
			l.system().steps(l),
			[]step{{"init", l.runInit}, {"join", l.runJoins}})
	}
	return append([]step{{"nodes", l.startNodes}, {"PostgreSQL", l.setUpPostgres}}, l.system().steps(l)...)
}

// startSwitches makes what is around the machines: the lab's directories, the network switch and the power switch.
func (l *Lab) startSwitches(ctx context.Context) error {
	if err := errors.Join(os.MkdirAll(filepath.Join(l.dir, "bin"), 0o755), os.MkdirAll(sharedDir(l.dir), 0o755),
		l.linkOtherPostgres()); err != nil {
		return err
	}
	if err := copySelf(l.helper()); err != nil {
		return err
	}
	if err := cgroup(l.plan.Cgroup).create(); err != nil {
		return err
	}
	if l.plan.Config.WALVolume {
		if err := volumeOf(l.dir).make(ctx, volumeSize); err != nil {
			return err
		}
	}
	if err := (network{l.plan.Config.Name}).makeSwitch(ctx); err != nil {
		return err
	}
	return l.startPowerd()
}

func (l *Lab) startNodes(ctx context.Context) error {
	if err := l.startSwitches(ctx); err != nil {
		return err
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	return each(l.plan.machines(), func(n Node) error {
		if err := l.Boot(ctx, n.Name); err != nil {
			return err
		}
		return l.equip(n)
	})
}

// connect plugs the client into the switch. A second site gets a cable to the first one instead, and shares its client.
func (l *Lab) connect(ctx context.Context) error {
	own := network{l.plan.Config.Name}
	if first := l.plan.Config.StandbyOf; first != "" {
		return own.link(ctx, network{first})
	}
	if err := own.makeClient(ctx); err != nil || !l.plan.Config.ClientNetwork {
		return err
	}
	return own.makeClientNetwork(ctx)
}

func (l *Lab) helper() string { return filepath.Join(l.dir, "bin", "lab") }

func (l *Lab) startPowerd() error {
	cg := cgroup(filepath.Join(l.plan.Cgroup, "powerd"))
	if err := cg.create(); err != nil {
		return err
	}
	fd, err := cg.open()
	if err != nil {
		return err
	}
	defer fd.Close()
	log, err := os.OpenFile(filepath.Join(l.dir, "powerd.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := helperCommand(l.helper(), cmdPowerd, l.dir)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Dir = "/"
	cmd.SysProcAttr.UseCgroupFD, cmd.SysProcAttr.CgroupFD = true, int(fd.Fd())
	_, err = startAndAwaitReady(cmd, cmd.Start, 10*time.Second)
	return err
}

// equip writes a node's configuration.
func (l *Lab) equip(n Node) error {
	c, f := l.plan.Config, l.plan.Facts
	type file struct {
		path, text, owner string
		mode              os.FileMode
	}
	files := []file{
		{"/etc/hosts", hostsFile(l.Nodes(), l.VIP()), "", 0o644},
		{"/etc/hostname", n.Name + "\n", "", 0o644},
	}
	owned := append([]string{dataInNode}, c.PGDirs...)
	if !c.Init {
		owned = append(owned, f.pgconf(), "/var/log/postgresql")
		files = append(files,
			file{f.pgconf() + "/postgresql.conf", pgConf(c, f, l.Nodes(), n), "postgres", 0o644},
			file{f.pgconf() + "/pg_hba.conf", pgHBA(c, n), "postgres", 0o640},
			file{f.pgconf() + "/pg_ident.conf", "", "postgres", 0o640})
	}
	for _, file := range files {
		if err := l.WriteFile(n.Name, file.path, []byte(file.text), file.mode, file.owner); err != nil {
			return err
		}
	}
	err := l.inNode(n.Name, func() error {
		if err := os.Symlink(helperPath, "/usr/sbin/"+fenceAgent); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
		uid, gid, err := lookupOwner("postgres")
		if err != nil {
			return err
		}
		for _, d := range owned {
			if err := os.MkdirAll(d, 0o755); err != nil {
				return err
			}
			if err := os.Chown(d, uid, gid); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.system().equip(l, n)
}

// UntilInterrupted is a context that ends with the first Ctrl-C or TERM, so that
// Up and tests clean up; a second one ends the program at once.
func UntilInterrupted(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGINT, unix.SIGTERM)
	context.AfterFunc(ctx, cancel)
	return ctx, cancel
}

func orNone(list []string) string {
	if len(list) == 0 {
		return "none"
	}
	return strings.Join(list, " ")
}
