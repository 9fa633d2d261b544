package crm

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Detection is how long Corosync takes to detect a lost node: the token timeout, and then the consensus timeout.
type Detection struct {
	Token     time.Duration
	Consensus time.Duration
}

// Total returns the time after which a lost node is out of the membership.
func (d Detection) Total() time.Duration { return d.Token + d.Consensus }

// Detection queries Corosync on this node for the timeouts in effect. They differ from the configured ones: Corosync
// extends the token timeout for each node beyond two.
func (c *Cluster) Detection(ctx context.Context) (d Detection, err error) {
	var asked sync.WaitGroup
	var errs [2]error
	for n, of := range []struct {
		name string
		to   *time.Duration
	}{{"token", &d.Token}, {"consensus", &d.Consensus}} {
		asked.Go(func() { *of.to, errs[n] = c.totem(ctx, of.name) })
	}
	asked.Wait()
	return d, errors.Join(errs[:]...)
}

func (c *Cluster) totem(ctx context.Context, name string) (time.Duration, error) {
	out, err := c.run(ctx, "corosync-cmapctl", "-g", "runtime.config.totem."+name)
	if err != nil {
		return 0, err
	}
	return ParseTotem(out)
}

// ParseTotem parses a time from the output of corosync-cmapctl, as in "runtime.config.totem.token (u32) = 1000".
func ParseTotem(text string) (time.Duration, error) {
	_, value, _ := strings.Cut(text, "=")
	ms, err := strconv.Atoi(strings.TrimSpace(value))
	if err != nil {
		return 0, fmt.Errorf("corosync-cmapctl: found %q, expected \"key (u32) = number\"", strings.TrimSpace(text))
	}
	return time.Duration(ms) * time.Millisecond, nil
}

// defaultQdeviceSync is VOTEQUORUM_QDEVICE_DEFAULT_SYNC_TIMEOUT.
const defaultQdeviceSync = 30 * time.Second

// QdeviceSync queries how long Corosync waits for the qdevice's vote after a change of the membership. It is 0 without
// a qdevice.
func (c *Cluster) QdeviceSync(ctx context.Context) (time.Duration, error) {
	out, err := c.run(ctx, "corosync-cmapctl", "-b", "quorum.")
	if err != nil {
		return 0, err
	}
	return parseQdeviceSync(out)
}

func parseQdeviceSync(text string) (time.Duration, error) {
	keys := map[string]string{}
	for line := range strings.Lines(text) {
		key, _, _ := strings.Cut(line, " ")
		keys[key] = line
	}
	if keys["quorum.device.model"] == "" {
		return 0, nil
	}
	if line, set := keys["quorum.device.sync_timeout"]; set {
		return ParseTotem(line)
	}
	return defaultQdeviceSync, nil
}
