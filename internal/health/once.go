package health

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"time"
)

// requestWait is how long a client may take to send its request.
const requestWait = 5 * time.Second

// Once answers a single request from in, as when systemd starts a process for each connection.
func Once(ctx context.Context, in io.Reader, out io.Writer, h http.Handler) error {
	type request struct {
		*http.Request
		err error
	}
	read := make(chan request, 1)
	go func() {
		r, err := readRequest(bufio.NewReader(in))
		if err == nil {
			r.Close = true
		}
		read <- request{r, err}
	}()
	ctx, cancel := context.WithTimeout(ctx, requestWait)
	defer cancel()
	select {
	case <-ctx.Done():
		return respond(ctx, out, h, nil, os.ErrDeadlineExceeded)
	case r := <-read:
		return respond(ctx, out, h, r.Request, r.err)
	}
}

// respond writes the answer to a request, or the error for one that could not be read.
func respond(ctx context.Context, out io.Writer, h http.Handler, asked *http.Request, unread error) error {
	answer := &recorder{header: http.Header{}}
	switch {
	case errors.Is(unread, io.EOF): // the client only checked the port
		return nil
	case errors.Is(unread, os.ErrDeadlineExceeded):
		refuse(answer, http.StatusRequestTimeout, "expected a request within "+requestWait.String())
	case errors.Is(unread, errTooLong):
		refuse(answer, http.StatusRequestHeaderFieldsTooLarge, unread.Error())
	case unread != nil:
		refuse(answer, http.StatusBadRequest, errMalformed.Error())
	default:
		h.ServeHTTP(answer, asked.WithContext(ctx))
	}
	return answer.write(out, asked)
}

// recorder buffers a response until it is complete.
type recorder struct {
	header http.Header
	code   int
	body   bytes.Buffer
}

func (r *recorder) Header() http.Header { return r.header }

func (r *recorder) WriteHeader(code int) {
	if r.code == 0 {
		r.code = code
	}
}

func (r *recorder) Write(text []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	return r.body.Write(text)
}

func (r *recorder) write(out io.Writer, asked *http.Request) error {
	r.WriteHeader(http.StatusOK)
	r.header.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	response := http.Response{
		StatusCode: r.code, ProtoMajor: 1, ProtoMinor: 1, Header: r.header, Close: asked == nil || asked.Close,
		Body: io.NopCloser(&r.body), ContentLength: int64(r.body.Len()), Request: asked,
	}
	if asked != nil && asked.ProtoMajor == 1 {
		response.ProtoMinor = asked.ProtoMinor
	}
	var whole bytes.Buffer // so that it is usually sent in one packet
	if err := response.Write(&whole); err != nil {
		return err
	}
	_, err := out.Write(whole.Bytes())
	return err
}
