// Package server starts, stops and queries this node's PostgreSQL, each within the action's timeout.
//
// View only queries. Server adds starts and shutdowns. Replay tracks a crash recovery that outlasts the start action.
// The package owns State and the files .restarted and .restore-paused, and creates standby.signal and the file for the
// postmaster's output.
//
// DemotedStarter starts the old primary of a switchover. SettingsKeeper applies the parameter settings. ManagedSetting
// changes a setting that the agent manages, and notices when somebody else has changed it.
package server
