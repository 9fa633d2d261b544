package agent

// attribute returns the full name of one of the resource's private node attributes.
func (a *agent) attribute(name string) string { return name + "-" + a.req.Instance }
