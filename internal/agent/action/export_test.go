package action

const Nobody = nobody
