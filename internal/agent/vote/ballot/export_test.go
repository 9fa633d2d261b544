package ballot

const SummonsStands = summonsStands

func (bl *Box) LsnRequest(self string) string { return bl.lsnRequest(self) }
