package health

import (
	"bufio"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// This file parses requests instead of net/http, whose server answers "OPTIONS *" with 200 by itself, and rejects forms
// that HAProxy sends and Patroni accepts.

// maxRequest limits the size of a request with its headers, in bytes.
const maxRequest = 16 << 10

var (
	errTooLong   = errors.New("the request is too long")
	errMalformed = errors.New("expected a request of HTTP/1.0 or 1.1")
)

// readRequest reads a request without its body. Its error is io.EOF if the client has sent nothing.
func readRequest(in *bufio.Reader) (*http.Request, error) {
	lines, err := readHead(in)
	if err != nil {
		return nil, err
	}
	words := strings.Fields(lines[0])
	if len(words) == 2 { // no blank after the method
		method, _, _ := strings.Cut(words[0], "/")
		words = append([]string{method}, words...)
	}
	if len(words) != 3 {
		return nil, errMalformed
	}
	r := &http.Request{Method: words[0], RequestURI: words[1], Proto: words[2]}
	var known bool
	r.ProtoMajor, r.ProtoMinor, known = http.ParseHTTPVersion(r.Proto)
	if r.URL, err = parseTarget(r.RequestURI); err != nil || !known {
		return nil, errMalformed
	}
	r.Close = r.Proto != "HTTP/1.1" || endsConnection(lines[1:])
	return r, nil
}

// readHead reads the request's line and its headers.
func readHead(in *bufio.Reader) (lines []string, err error) {
	var line []byte
	for range maxRequest {
		b, err := in.ReadByte()
		switch {
		case errors.Is(err, io.EOF) && len(lines)+len(line) > 0:
			return nil, errMalformed
		case err != nil:
			return nil, err
		case b != '\n':
			line = append(line, b)
			continue
		}
		if text := strings.TrimSuffix(string(line), "\r"); text != "" {
			lines = append(lines, text)
		} else if len(lines) > 0 {
			return lines, nil
		}
		line = line[:0]
	}
	return nil, errTooLong
}

// endsConnection reports whether a request with these headers is the last of its connection: the client says so, or a
// body follows.
func endsConnection(headers []string) bool {
	for _, header := range headers {
		name, value, _ := strings.Cut(strings.ToLower(header), ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "connection" && strings.Contains(value, "close") || name == "transfer-encoding" ||
			name == "content-length" && value != "0" {
			return true
		}
	}
	return false
}

// parseTarget parses the request target. HAProxy uses a single word after "option httpchk" as the target, so
// "OPTIONS/master" and "master" arrive unchanged. Slashes at either end of the path are ignored.
func parseTarget(target string) (*url.URL, error) {
	if target == "*" {
		return &url.URL{Path: target}, nil
	}
	for _, method := range methods {
		if len(target) > len(method) && strings.EqualFold(target[:len(method)+1], method+"/") {
			target = target[len(method):]
		}
	}
	if before, _, absolute := strings.Cut(target, "://"); !absolute || strings.ContainsAny(before, "/?") {
		target = "/" + target
	}
	u, err := url.ParseRequestURI(target)
	if err != nil {
		return nil, err
	}
	return &url.URL{Path: "/" + strings.Trim(u.Path, "/"), RawQuery: u.RawQuery}, nil
}
