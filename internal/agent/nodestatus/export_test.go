package nodestatus

const RewriteInterval = rewriteInterval
