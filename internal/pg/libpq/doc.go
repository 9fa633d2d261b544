// Package libpq reads a connection string as PostgreSQL's client library does, with the service file, the password file
// and the certificates that belong to it. A static program cannot ask the library itself, so tests compare the two.
//
// A mistake can make a password part of any value. So the errors here name keywords and files, and quote no value.
package libpq
