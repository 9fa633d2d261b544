package judge

var RefusedFor = refusedFor

func (jd *Judge) CountedBefore(text string) int { return jd.countedBefore(text) }

func (jd *Judge) RefusalPersists(err error) bool { return jd.refusalPersists(err) }
