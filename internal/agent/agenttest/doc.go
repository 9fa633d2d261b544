// Package agenttest is for tests only. It builds an agent whose cluster, record file and instance are fakes and, with
// the build tag realpg, one that acts on a real PostgreSQL.
package agenttest
