package agent

// attribute returns the full name of one of the resource's private node attributes.
func (rq *request) attribute(name string) string { return name + "-" + rq.Instance }
