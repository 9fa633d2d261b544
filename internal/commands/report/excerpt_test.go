package report

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	cet      = time.FixedZone("CET", 3600)
	incident = time.Date(2027, 1, 4, 3, 12, 0, 0, cet)
)

func TestTimesAsPeopleTypeThem(t *testing.T) {
	for _, text := range []string{
		"2027-01-04 03:12", "2027-01-04T03:12", " 2027-01-04  3:12:00 ", "2027-01-04t02:12:00z", "2027-01-04 02:12 UTC",
		"2027-01-04 03:12:00.000 CET", "2027-01-04T04:12+02:00", "2027-01-04 04:12:00 +0200", "2027-01-04 04:12+02",
		"03:12", "3:12", "03:12:00", "02:12 utc",
	} {
		for _, later := range []time.Duration{0, time.Hour, 23 * time.Hour} {
			found, ok := parseTyped(text, incident.Add(later))
			assert.True(t, ok && found.Equal(incident), "%q, %s later: %s", text, later, found)
		}
	}
}

func TestTimesAsLogsWriteThem(t *testing.T) {
	c := clock{cet, incident.AddDate(0, 11, 0)}
	for _, line := range []string{
		"2027-01-04 03:12:00.000 CET [7] LOG:  a", "[7] 2027-01-04 02:12:00 UTC LOG:  a", "2027-01-04 03:12:00 LOG:  a",
		"2027-01-04 05:12:00 +03 [7] LOG:  a", `{"timestamp":"2027-01-04 02:12:00.000 GMT","pid":7}`,
		"Jan 04 03:12:00.000 n1 pacemakerd", "Jan  4 03:12:00 n1 postgres[7]: [5-1] since 2020-01-01 00:00:00",
		"2027-01-04T02:12:00.000000+0000 n1 kernel: a", "2027-01-04T03:12:00,000000+01:00 a",
	} {
		assert.True(t, c.timeOf(line).Equal(incident), "%s: %s", line, c.timeOf(line))
	}
	assert.Equal(t, 2026, clock{cet, incident}.timeOf("Dec 31 23:59:59 n1 a").Year())
	for _, line := range []string{"sh: 1: no", "\t'2027-01-04 03:12:00'", "Jan  4 03:12:00 n1 postgres[7]: [5-2] 'a'"} {
		assert.Zero(t, c.timeOf(line), line)
	}
}

// logOf returns a message of two lines for each second of a range around the incident.
func logOf(first, last int) []byte {
	var log bytes.Buffer
	for n := first; n <= last; n++ {
		log.WriteString(serverLine(incident.Add(time.Duration(n)*time.Second), fmt.Sprintf("<%d>\n\tmore", n)))
	}
	return log.Bytes()
}

// excerptOf returns the part that a report would have of the files path*.
func excerptOf(t *testing.T, path string, span time.Duration, most int) part {
	c := collector{window: window{incident, incident.Add(-span), incident.Add(span), most}}
	c.addLog(t.Context(), "log", rotated(path).source())
	require.Empty(t, c.view.Missing)
	c.parts[0].cutTo(most)
	return c.parts[0]
}

func writeLog(t *testing.T, path string, text []byte, written time.Time) {
	require.NoError(t, os.WriteFile(path, text, 0o600))
	require.NoError(t, os.Chtimes(path, written, written))
}

func TestTheWindowIsReadFromRotatedFiles(t *testing.T) {
	path := t.TempDir() + "/a.log"
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	w.Write(logOf(-20000, -31))
	w.Close()
	writeLog(t, path+".3.gz", []byte("too old to be opened"), incident.Add(-time.Hour))
	writeLog(t, path+".2.gz", packed.Bytes(), incident.Add(-31*time.Second))
	writeLog(t, path+".1", logOf(-30, 9), incident.Add(9*time.Second))
	writeLog(t, path, append(make([]byte, 300<<10), logOf(10, 20000)...), incident.Add(24*time.Hour))
	p := excerptOf(t, path, time.Minute, 1<<20)
	assert.Equal(t, string(logOf(-60, 60)), p.text)
	assert.False(t, p.Cut)
}

func TestOfAHugeLogOnlyThePartNearTheTimeIsRead(t *testing.T) {
	path := t.TempDir() + "/a.log"
	f, err := os.Create(path)
	require.NoError(t, err)
	_, err = f.WriteAt(logOf(-20000, 20000), 1<<40) // behind a hole that nobody could read in time
	require.NoError(t, err)
	require.NoError(t, f.Close())
	require.NoError(t, os.Chtimes(path, incident, incident.Add(24*time.Hour)))
	p := excerptOf(t, path, 24*time.Hour, len(logOf(-100, 100)))
	assert.Equal(t, string(logOf(-100, 100)), p.text)
	assert.True(t, p.Cut)
}

func TestOfAStreamOnlyThePartNearTheTimeIsParsed(t *testing.T) {
	e := excerpt{window: window{incident, incident.Add(-24 * time.Hour), incident.Add(24 * time.Hour), 200 << 10}}
	require.NoError(t, e.readStream(t.Context(), bytes.NewReader(logOf(-50000, 50000)), clock{cet, incident}))
	assert.Less(t, e.number, 20000)
	p := part{log: &e}
	p.cutTo(len(logOf(-1000, 1000)))
	assert.Equal(t, string(logOf(-1000, 1000)), p.text)
	assert.True(t, p.Cut)
}

// The end of a message may be a password, and only its beginning says so.
func TestNoMessageIsTakenWithoutItsBeginning(t *testing.T) {
	e := excerpt{window: window{incident, incident.Add(-time.Hour), incident.Add(time.Hour), 1 << 20}}
	text := "sword\n\t'S3CRET'\n" + string(logOf(0, 0))
	require.NoError(t, e.read(t.Context(), bufio.NewReader(strings.NewReader(text)), clock{cet, incident}, true))
	require.Len(t, e.messages, 1)
	assert.Equal(t, string(logOf(0, 0)), e.messages[0].text)
}

func TestLongMessagesAreCut(t *testing.T) {
	path := t.TempDir() + "/a.log"
	writeLog(t, path, []byte(serverLine(incident, strings.Repeat("word ", 100000))+
		serverLine(incident, strings.Repeat("\n\tline", 10000))+string(logOf(1, 1))), incident)
	p := excerptOf(t, path, time.Minute, 1<<20)
	assert.Regexp(t, `(?s) word \[cut\]\n.*\tline\n\[cut\]\n.*<1>`, p.text)
	assert.Less(t, len(p.text), 3*longestMessage)
}

func TestOfALogWithoutTimesTheEndIsKept(t *testing.T) {
	path := t.TempDir() + "/a.log"
	writeLog(t, path, []byte(strings.Repeat("LOG:  early\n", 50000)+"LOG:  last\n"), incident.Add(time.Hour))
	p := excerptOf(t, path, time.Minute, 30)
	assert.Equal(t, "LOG:  early\nLOG:  last\n", p.text)
}

func TestALogThatHangsIsGivenUp(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	var c collector
	c.addLog(ctx, "log", source{"/slow", func(context.Context, *excerpt) error { <-t.Context().Done(); return nil }})
	assert.Empty(t, c.parts)
	assert.Len(t, c.view.Missing, 1)
}
