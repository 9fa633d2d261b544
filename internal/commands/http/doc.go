// Package http implements pgsqlms http and its source. Package httpserver has the answers.
package http
