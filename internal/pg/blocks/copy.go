package blocks

// Copy holds the lines of the blocks as the last run has left them, so that the next one can restore them after a
// configuration tool has overwritten a file. The administrator may have put secrets there.
type Copy struct {
	DataDir  string   `json:"data_directory"`
	Settings []string `json:"settings,omitempty"`
	RulesCopy
}
