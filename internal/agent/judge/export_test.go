package judge

func (j *Judge) CountMiss() int { return j.countMiss() }

func (j *Judge) PreviousMisses(text string) int { return j.previousMisses(text) }

func (j *Judge) RefusalPersists(err error) bool { return j.refusalPersists(err) }
