package metadata

import "slices"

// ExitCode describes one exit code of the OCF interface.
type ExitCode struct {
	Code    int
	Name    string // as in the OCF standard, without OCF_
	Meaning string
	Cluster string // what Pacemaker makes of it
}

// Outcome is the meaning of one exit code of one action.
type Outcome struct {
	Action  string
	Code    int
	Meaning string
}

// Reason is one kind of refusal, the code the action ends with, and the way out of it. The rows come from the package
// that words the refusals; this one only prints them.
type Reason struct {
	Name string
	Code int
	Text string // the exit reason, with the verbs of package fmt where a finding is filled in
	Help string
}

// ExitCodes returns the codes that the agent uses.
func ExitCodes() []ExitCode { return slices.Clone(exitCodes) }

// Outcomes returns the meaning of every exit code of every action, in the order of Actions.
func Outcomes() []Outcome { return slices.Clone(outcomes) }

var exitCodes = []ExitCode{
	{0, "SUCCESS", "the action has succeeded; for a monitor, the instance runs as a standby", "goes on"},
	{1, "ERR_GENERIC", "the action has failed",
		"recovers the instance. After a failed start it keeps PostgreSQL off the node, and after a failed stop it " +
			"fences the node"},
	{2, "ERR_ARGS", "a parameter, PostgreSQL's configuration or the data on this node is wrong, or its storage hangs",
		"keeps PostgreSQL stopped on this node"},
	{3, "ERR_UNIMPLEMENTED", "there is no such action", "keeps PostgreSQL stopped on this node"},
	{4, "ERR_PERM", "a file or directory is not accessible to the system user, or has the wrong owner or mode",
		"keeps PostgreSQL stopped on this node"},
	{5, "ERR_INSTALLED", "a binary or the system user is missing on this node, or a version does not fit",
		"keeps PostgreSQL stopped on this node"},
	{6, "ERR_CONFIGURED", "the resource is configured wrongly, for all nodes alike", "stops PostgreSQL on all nodes"},
	{7, "NOT_RUNNING", "the instance does not run", "starts the instance, if it should run"},
	{8, "RUNNING_PROMOTED", "the instance runs as the primary", "goes on"},
	{9, "FAILED_PROMOTED", "the instance was the primary, and has failed",
		"demotes, stops and starts the instance, and then promotes the node with the best score"},
	{190, "DEGRADED", "a monitor has found a running standby, but you should check the exit reason",
		"goes on, and shows the reason (since Pacemaker 2.0.5)"},
	{191, "DEGRADED_PROMOTED", "a monitor has found a running primary, but you should check the exit reason",
		"goes on, and shows the reason (since Pacemaker 2.0.5)"},
}

var outcomes = []Outcome{
	{Start, 0, "runs as a standby; also when it ran as one before"},
	{Start, 1, "could not be started, did not become a standby, has left the primary's history, or runs as a primary"},
	{Start, 2, "a parameter, PostgreSQL's configuration or the data on this node is wrong"},
	{Start, 4, "the data directory has the wrong owner or mode, or the system user may not read or write it"},
	{Start, 5, "a binary or the system user is missing, or a version does not fit"},
	{Start, 6, "the clone is configured wrongly, for example without notify=true; never for the value of a parameter"},

	{Stop, 0, "nothing of this data directory runs, except killed processes that wait for hung storage; also when " +
		"nothing ran before, and whatever the parameters say"},
	{Stop, 1, "something of it still runs, or the opposite cannot be proved"},

	{Reload, 0,
		"the instance has been told to read its configuration again, unless pg_hba.conf would lock the cluster out"},
	{Reload, 1, "it could not be told"},
	{Reload, 7, "it does not run"},

	{Promote, 0,
		"accepts writes, or still replays WAL and is left to the monitors; also when it was the primary before"},
	{Promote, 1, "was refused (another node holds more WAL, an acknowledged commit may be elsewhere, the switchover " +
		"was cancelled), or PostgreSQL did not promote in time"},
	{Promote, 2, "was refused because max_wal_senders is 0"},
	{Promote, 7, "does not run"},

	{Demote, 0, "runs as a standby; also when it was one before; or is down, when the transition stops it next, or " +
		"until the promotion of a switchover is over"},
	{Demote, 1, "could not be shut down cleanly or did not come back as a standby"},
	{Demote, 2, "the control file of the instance is damaged or unreadable, or something stands in the place of " +
		"standby.signal"},
	{Demote, 4,
		"the system user may not create standby.signal, or does not own the data directory: it is down and stays so"},
	{Demote, 5, "the system user does not exist: it is down and stays so"},

	{Monitor, 0, "runs as a standby"},
	{Monitor, 1, "runs but hangs, remains of it run, its state is unknown, its promotion has stalled, or it is a " +
		"standby that crashed, has diverged or needs a restart"},
	{Monitor, 2, "does not run, and there is no PostgreSQL data in the data directory, or its control file is " +
		"damaged; or is a primary whose storage hangs"},
	{Monitor, 4, "does not run, and the system user may not read the data directory"},
	{Monitor, 5, "does not run, and PostgreSQL's binaries are missing; a probe answers 7 instead"},
	{Monitor, 7, "does not run and was shut down cleanly, or there is no data directory; or was killed for storage " +
		"that still hangs; a probe also answers 7 after a crash, and beside a rejoin's work directory"},
	{Monitor, 8, "runs as the primary"},
	{Monitor, 9, "is a primary that crashed, or that another node has replaced"},
	{Monitor, 190,
		"runs as a standby, and the agent cannot ask it as configured: the reason says why, and what repairs it"},
	{Monitor, 191, "as 190, but runs as the primary"},

	{Notify, 0, "always: Pacemaker ignores the result, so what `promote` has to know is left in private attributes"},

	{MetaData, 0, "always"},

	{ValidateAll, 0, "parameters and configuration are in order"},
	{ValidateAll, 1, "it could not be found out in time, or a check could not be run"},
	{ValidateAll, 2, "a parameter, PostgreSQL's configuration or the data on this node is wrong"},
	{ValidateAll, 4, "the data directory has the wrong owner or mode, or the system user may not read or write it"},
	{ValidateAll, 5, "a binary or the system user is missing, or a version does not fit"},
	{ValidateAll, 6,
		"the clone is configured wrongly, for example without notify=true, or a parameter can be right on no node"},

	{Methods, 0, "always"},
}
