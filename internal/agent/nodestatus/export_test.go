package nodestatus

const ShownFor = shownFor
