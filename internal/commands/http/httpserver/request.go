package httpserver

import (
	"bufio"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
)

// maxRequest limits the size of a request with its headers, in bytes.
const maxRequest = 16 << 10

// lenient is a listener for net/http, which rejects forms that load balancers send and Patroni accepts. So the first
// request of each connection is mended. Clients that send further ones speak proper HTTP.
type lenient struct{ door }

func (l lenient) Accept() (net.Conn, error) {
	c, err := l.next()
	if err != nil {
		return nil, err
	}
	return &mendedConn{c, sync.OnceValue(func() io.Reader { return mended(c) })}, nil
}

type mendedConn struct {
	*client
	in func() io.Reader
}

func (c *mendedConn) Read(text []byte) (int, error) { return c.in().Read(text) }

// CloseWrite lets net/http deliver a refusal to a client that is still sending.
func (c *mendedConn) CloseWrite() error {
	if half, can := c.Conn.(interface{ CloseWrite() error }); can {
		return half.CloseWrite()
	}
	return nil
}

// mended returns what a client sends, with a proper first line, one Host, and no header that is malformed. A request
// that is incomplete or too long is left as it is.
func mended(conn io.Reader) io.Reader {
	var sent, head strings.Builder
	in := bufio.NewReader(io.LimitReader(conn, maxRequest))
	for {
		raw, err := in.ReadString('\n')
		sent.WriteString(raw)
		line := strings.TrimSpace(raw)
		name, _, isHeader := strings.Cut(strings.TrimRight(raw, "\r\n"), ":")
		switch {
		case err != nil:
			return io.MultiReader(strings.NewReader(sent.String()), conn)
		case line == "" && head.Len() > 0:
			return io.MultiReader(strings.NewReader(head.String()+"\r\n"), in, conn)
		case line != "" && head.Len() == 0:
			head.WriteString(mendedLine(line) + "\r\nHost:\r\n")
		case isHeader && !strings.EqualFold(name, "Host") && !strings.ContainsAny(name, " \t"):
			head.WriteString(raw)
		}
	}
}

// mendedLine returns a request's first line in the proper form. HAProxy uses a single word after "option httpchk" as
// the target, so "OPTIONS/master" and "master" arrive unchanged.
func mendedLine(line string) string {
	words := strings.Fields(line)
	if len(words) == 2 { // no blank after the method
		method, _, _ := strings.Cut(words[0], "/")
		words = append([]string{method}, words...)
	}
	if len(words) != 3 {
		return line
	}
	target := words[1]
	if method, path, found := strings.Cut(target, "/"); found && slices.Contains(methods, strings.ToUpper(method)) {
		target = path
	}
	before, _, absolute := strings.Cut(target, "://")
	if target != "*" && (!absolute || strings.ContainsAny(before, "/?")) {
		target = "/" + strings.TrimLeft(target, "/")
	}
	return words[0] + " " + target + " " + words[2]
}
