package datadir

// StartupError is the exit of a server, with the reason from its log.
type StartupError struct {
	Message string
	Exit    error
}

func (e *StartupError) Error() string { return e.Message }

func (e *StartupError) Unwrap() error { return e.Exit }
