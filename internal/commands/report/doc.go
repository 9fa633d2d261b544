// Package report implements pgsqlms report, which packs what a bug report needs of this node into one archive.
//
// It reads the configuration first, and learns the secrets in it. Then it collects the parts in memory, hides those
// secrets in all of them, cuts them to the size limit, and writes the file.
package report
