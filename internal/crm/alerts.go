package crm

// Alert is a Pacemaker alert agent together with one of its recipients.
type Alert struct {
	Path, Recipient string
	Options         map[string]string // instance attributes
}

// Alerts returns the configured alerts, one entry per recipient.
func (c CIB) Alerts() (found []Alert) {
	if c.root == nil {
		return nil
	}
	r := c.reader("")
	for _, e := range c.root.FindElements("./configuration/alerts/alert") {
		for _, to := range e.SelectElements("recipient") {
			options := r.attributes(to)
			r.add(options, "instance_attributes", e)
			found = append(found, Alert{Path: attr(e, "path"), Recipient: attr(to, "value"), Options: options})
		}
	}
	return found
}
