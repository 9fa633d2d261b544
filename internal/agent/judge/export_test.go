package judge

func (dc *Decider) CountMiss() int { return dc.countMiss() }

func (dc *Decider) PreviousMisses(text string) int { return dc.previousMisses(text) }

func (dc *Decider) RefusalPersists(err error) bool { return dc.refusalPersists(err) }
