// Package http implements pgsqlms http and its source. Package health has the answers.
package http
