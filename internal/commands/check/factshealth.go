package check

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/sys/systemd"
)

// HealthSocketUnit is the systemd socket that load balancers query.
const HealthSocketUnit = "pgsqlms-http.socket"

// HealthSocket is the state of HealthSocketUnit on this node.
type HealthSocket struct {
	Enabled bool
	Ports   []HealthPort // one for each ListenStream, if it is enabled
}

// HealthPort is the answer to /liveness at one address.
type HealthPort struct {
	Address string
	Code    int
	Said    string // the first line of the body
	Err     error
}

// The reasons why a port was not queried.
var (
	ErrPortClosed     = errors.New("nothing listens there")
	ErrForeignAddress = errors.New("this node does not have that address")
)

func askHealthSocket(ctx context.Context) maybe.Result[HealthSocket] {
	if !systemd.Booted() {
		return maybe.Result[HealthSocket]{}
	}
	return maybe.Of(healthSocket(ctx, "/usr/bin/systemctl"))
}

// healthSocket queries the ports themselves, because systemd reports a socket as active after closing it for a changed
// address.
func healthSocket(ctx context.Context, systemctl string) (s HealthSocket, err error) {
	result, err := runner.Run(ctx, runner.Cmd{Path: systemctl, Args: []string{"is-enabled", HealthSocketUnit}})
	if s.Enabled = strings.HasPrefix(result.Stdout, "enabled"); err != nil || !s.Enabled {
		return s, err
	}
	result, err = runner.Run(ctx, runner.Cmd{
		Path: systemctl, Args: []string{"show", "--property=Listen", HealthSocketUnit},
	})
	if err != nil {
		return s, err
	}
	if result.Code != 0 {
		return s,
			fmt.Errorf("systemctl show ended with exit code %d: %s", result.Code, runner.FirstLine(result.Stderr))
	}
	var addresses []string
	for line := range strings.Lines(result.Stdout) {
		if address, stream := strings.CutSuffix(strings.TrimSpace(line), " (Stream)"); stream {
			addresses = append(addresses, strings.TrimPrefix(address, "Listen="))
		}
	}
	answers := survey.OfEach(addresses, func(address string) HealthPort {
		p := HealthPort{Address: address}
		p.Code, p.Said, p.Err = askLiveness(ctx, address)
		return p
	})
	for _, address := range addresses {
		s.Ports = append(s.Ports, answers[address])
	}
	return s, nil
}

// maxAnswerBytes limits how many bytes of an answer to /liveness are read.
const maxAnswerBytes = 4 << 10

func askLiveness(ctx context.Context, address string) (code int, said string, err error) {
	network := "unix"
	if at, err := netip.ParseAddrPort(address); err == nil {
		if err := listensHere(at); err != nil {
			return 0, "", err
		}
		network = "tcp"
	}
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, network, address)
	if err != nil {
		return 0, "", err
	}
	defer conn.Close()
	if deadline, bounded := ctx.Deadline(); bounded {
		if err := conn.SetDeadline(deadline); err != nil {
			return 0, "", err
		}
	}
	if _, err := io.WriteString(conn, "GET /liveness HTTP/1.0\r\n\r\n"); err != nil {
		return 0, "", err
	}
	answer, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxAnswerBytes)), nil)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, runner.FirstLine(string(text)), err
}

// listensHere returns an error unless this node listens at the address. Otherwise an answer would prove nothing. It
// could come from another machine, since FreeBind accepts any address, or through the socket from before a change,
// which the service's process keeps for its last minutes.
func listensHere(at netip.AddrPort) error {
	ip := at.Addr().WithZone("")
	if !ip.IsUnspecified() && !ip.IsLoopback() {
		own, err := names.OwnNetworks()
		if err != nil {
			return err
		}
		if !own.HasAny(ip.Unmap()) {
			return ErrForeignAddress
		}
	}
	table, local := "/proc/net/tcp", ""
	if ip.Is6() {
		table += "6"
	}
	for word := range slices.Chunk(ip.AsSlice(), 4) { // as proc_net(5) shows it
		local += fmt.Sprintf("%08X", binary.NativeEndian.Uint32(word))
	}
	return findListener(table, fmt.Sprintf("%s:%04X", local, at.Port()))
}

func findListener(table, local string) error {
	const listening = "0A"
	f, err := os.Open(table)
	if err != nil {
		return err
	}
	defer f.Close()
	rows := bufio.NewScanner(f)
	for rows.Scan() {
		if cells := strings.Fields(rows.Text()); len(cells) > 3 && cells[1] == local && cells[3] == listening {
			return nil
		}
	}
	return cmp.Or(rows.Err(), ErrPortClosed)
}
