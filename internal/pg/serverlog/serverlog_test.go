package serverlog

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestComplaint(t *testing.T) {
	for want, output := range map[string]string{
		"bad thing": "2026-01-01 LOG:  x\n2026-01-01 00:00:00 GMT [1] FATAL:  bad thing\nHINT:  y\n",
		"first":     "first\nsecond\n",
		"":          "",
		`syntax error in file "a" line 3 (configuration file "a" contains errors)`: "LOG:  skipping missing " +
			"configuration file \"b\"\nLOG:  syntax error in file \"a\" line 3, near token \"s3cret\"\nFATAL:  " +
			"configuration file \"a\" contains errors\n",
		"could not locate a valid checkpoint record": "LOG:  invalid record length\nPANIC:  could not locate a valid " +
			"checkpoint record\nFATAL:  the database system is starting up\nDETAIL:  Not yet.\nLOG:  statement: " +
			"select 'FATAL:  no'\n",
		"recovery aborted: max_connections = 5 is lower": "FATAL:  recovery aborted\nDETAIL:  max_connections = 5 is " +
			"lower.\nFATAL:  invalid connection string syntax: missing \"=\" after \"s3cret\"\n",
	} {
		assert.Equal(t, want, ExitReason(output))
	}
}

func TestTheCauseIsNotFromAnEarlierRun(t *testing.T) {
	const log = `LOG:  database system was shut down in recovery at 2027-01-02 18:35:57 UTC
FATAL:  hot standby is not possible because max_connections = 5 is a lower setting than on the master server (its value was 100)
LOG:  aborting startup due to startup process failure
LOG:  database system is shut down
LOG:  configuration file "/dev/null" contains no entries
FATAL:  could not load pg_hba.conf
LOG:  database system is shut down
`
	assert.Equal(t, `configuration file "/dev/null" contains no entries (could not load pg_hba.conf)`, FatalIn(log))
	assert.Equal(t, FatalIn(log), FatalIn(log+"FATAL:  the database system is starting up\nDETAIL:  Not yet.\n"),
		"a late connection")
	assert.Empty(t, FatalIn(log+"LOG:  entering standby mode\n"), "the last run of PostgreSQL 12 has logged no error")
	const start = "LOG:  00000: starting PostgreSQL 15.18\n" // with log_error_verbosity = verbose
	assert.Empty(t, FatalIn("PANIC:  no space left\n"+start), "a crash has ended the earlier run")
	assert.Equal(t, "bad",
		FatalIn(start+"FATAL:  bad\nLOG:  database system is shut down\nLOG:  connection received\n"))
}

func TestOnlyAnErrorOfTheReplayIsTheCauseOfACrash(t *testing.T) {
	const start, client = "LOG:  starting PostgreSQL 15\n", "FATAL:  role \"x\" does not exist\n"
	const crash = "FATAL:  directory \"/srv/space\" does not exist\nLOG:  startup process (PID 7) exited with exit " +
		"code 1\n"
	assert.Equal(t, `FATAL: directory "/srv/space" does not exist`, CrashIn(start+client+crash+client))
	assert.Empty(t, CrashIn(start+client))
	assert.Empty(t, CrashIn(start+crash+start), "an earlier run")
	assert.Empty(t, CrashIn(start+client+"LOG:  startup process (PID 7) was terminated by signal 9: Killed\n"))
}

func TestNoStatementIsTakenForTheCause(t *testing.T) {
	const log = "LOG:  statement: select 'alice'\nFATAL:  could not load library\n" +
		"ERROR:  bad value \"FATAL:  alice\"\nSTATEMENT:  insert 'PANIC:  alice\n\tFATAL:  alice'\n"
	assert.Equal(t, "could not load library", FatalIn(log))
}
