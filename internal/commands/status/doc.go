// Package status implements pgsqlms status, as text, as JSON, for Prometheus and for Nagios. Its conditions are those
// of package diagnosis.
package status
