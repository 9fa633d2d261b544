package blackbox

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/tiers"
)

// A switchover that is killed leaves PgBouncer paused. The process that it has started finds its pipes closed, and
// resumes it when there is a primary.
func TestPoolsAreResumedAfterAKill(t *testing.T) {
	cmd, stdin, stdout, asked := keepPools(t, false)
	said, err := stdout.ReadString('\n')
	require.NoError(t, err)
	require.JSONEq(t, `{"pools":null}`, said)
	select {
	case early := <-asked:
		t.Fatalf("%s, while the switchover goes on", early)
	case <-time.After(3 * time.Second):
	}
	require.NoError(t, stdin.Close())
	require.NoError(t, stdout.Close())
	select {
	case command := <-asked:
		require.Equal(t, `RESUME "rw"`, command)
	case <-time.After(hangLimit):
		t.Fatal("the clients still wait")
	}
	require.NoError(t, cmd.Wait())
}

// A client that does not end its transaction, or its session, holds up nobody for long.
func TestPoolsThatCannotBePausedAreResumed(t *testing.T) {
	if !tiers.Full() {
		t.Skip("waits for ten seconds")
	}
	cmd, _, stdout, asked := keepPools(t, true)
	over := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	defer over.Stop()
	said, err := stdout.ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, said, `was not paused within 10 s`)
	require.Equal(t, `RESUME "rw"`, <-asked)
	require.Error(t, cmd.Wait())
}

// output is what the process says, line by line.
type output struct {
	*bufio.Reader
	io.Closer
}

// keepPools runs the process as a switchover does, until it has asked for the pause.
func keepPools(t *testing.T, busy bool) (cmd *exec.Cmd, stdin io.WriteCloser, stdout output, asked <-chan string) {
	t.Helper()
	dir := t.TempDir()
	state, err := filepath.Abs("../../internal/crm/testdata/healthy.mon.xml")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "crm_mon"), []byte("#!/bin/sh\nexec cat "+state+"\n"), 0o755))
	address, asked := adminConsole(t, busy)
	cmd = exec.Command(agentPath(), "keep-pools")
	cmd.Env = []string{"HA_SBIN_DIR=" + dir, "HOME=" + dir}
	stdin, err = cmd.StdinPipe()
	require.NoError(t, err)
	pipe, err := cmd.StdoutPipe()
	require.NoError(t, err)
	stdout = output{bufio.NewReader(pipe), pipe}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	said, err := stdout.ReadString('\n')
	require.NoError(t, err)
	require.JSONEq(t, `{"pools":null}`, said, "it waits for its task")
	_, err = fmt.Fprintf(stdin, `{"pools":["host=127.0.0.1 port=%d user=admin sslmode=disable `+
		`dbname=rw"],"resource":"pgsqld","target":"n2","followers":["pgsql-vip"]}`+"\n", address.Port)
	require.NoError(t, err)
	require.Equal(t, `PAUSE "rw"`, <-asked)
	return cmd, stdin, stdout, asked
}

// adminConsole stands for PgBouncer's, and tells which commands it was given. A busy one does not come to pause. As
// with auth_query, nobody can log in after a PAUSE.
func adminConsole(t *testing.T, busy bool) (*net.TCPAddr, <-chan string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	asked := make(chan string, 10)
	var paused atomic.Bool
	serve := func(conn net.Conn) {
		defer conn.Close()
		backend := pgproto3.NewBackend(conn, conn)
		if _, err := backend.ReceiveStartupMessage(); err != nil || paused.Load() {
			return
		}
		backend.Send(&pgproto3.AuthenticationOk{})
		backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		for backend.Flush() == nil {
			message, _ := backend.Receive()
			question, ok := message.(*pgproto3.Query)
			if !ok {
				return
			}
			verb, _, _ := strings.Cut(question.String, " ")
			paused.CompareAndSwap(false, verb == "PAUSE")
			if verb != "SHOW" {
				asked <- question.String
			}
			if !busy || verb != "PAUSE" {
				backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
			}
		}
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(conn)
		}
	}()
	return listener.Addr().(*net.TCPAddr), asked
}
