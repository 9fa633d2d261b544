package ballot

const LSNRequestValidity = lsnRequestValidity

func (b *Box) LSNRequest(self string) string { return b.lsnRequest(self) }
