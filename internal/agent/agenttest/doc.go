// Package agenttest is for tests only. It has an agent whose cluster, record file and instance are fakes and, with the build
// tag realpg, one that acts on a real PostgreSQL.
package agenttest
