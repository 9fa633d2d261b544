package crm

// CrashesAttribute returns the name of the private node attribute that lists the latest crashes, on any node, that were
// recovered in place. A cluster property would last longer, but writing one makes Pacemaker compute a transition.
func CrashesAttribute(resource string) string { return "crashes-" + resource }
