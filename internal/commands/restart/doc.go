// Package restart implements pgsqlms restart, which restarts the instances one after the other.
package restart
