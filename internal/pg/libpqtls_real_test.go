//go:build realpg

package pg

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
)

// issue makes a certificate with a Common Name alone, unless change adds to it. Without an issuer it is its own.
func issue(name string, issuer *tls.Certificate, change func(*x509.Certificate)) *tls.Certificate {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: name},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
	}
	if change != nil {
		change(template)
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.Leaf, &key.PublicKey, issuer.PrivateKey))
	return &tls.Certificate{Certificate: [][]byte{der}, Leaf: must(x509.ParseCertificate(der)), PrivateKey: key}
}

func authority(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign|x509.KeyUsageCRLSign
}

func inPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func (m *mirror) shows(c *tls.Certificate) {
	m.tls.Store(&tls.Config{Certificates: []tls.Certificate{*c}, ClientAuth: tls.RequestClientCert})
}

// compareTLS is compare, and also requires that a failed login names the certificate as the cause.
func (m *mirror) compareTLS(more string) (loggedIn bool) {
	m.t.Helper()
	got, err := m.compare(fmt.Sprintf("hostaddr=127.0.0.1 port=%d %s", m.port, more))
	if got == notLetIn {
		assert.True(m.t, query.IsCertificate(err), "%s: %v", more, err)
		assert.Contains(m.t, query.NotConnected(err), "certificate", more)
	}
	return strings.HasPrefix(got, "TLS")
}

func TestRealServerCertificatesAsLibpqJudgesThem(t *testing.T) {
	m := newMirror(t)
	const host = "db.example.test"
	ca, stranger, own := issue("ca", nil, authority), issue("stranger", nil, authority), issue(host, nil, nil)
	between, revoked := issue("between", ca, authority), issue(host, ca, nil)
	m.put("data/roots", inPEM("CERTIFICATE", ca.Leaf.Raw)+inPEM("CERTIFICATE", own.Leaf.Raw), 0o600)
	m.put("data/between", inPEM("CERTIFICATE", between.Leaf.Raw), 0o600)
	m.put("data/chain", inPEM("CERTIFICATE", between.Leaf.Raw)+inPEM("CERTIFICATE", ca.Leaf.Raw), 0o600)
	m.put("data/revoked", inPEM("X509 CRL", must(x509.CreateRevocationList(rand.Reader, &x509.RevocationList{
		Number: big.NewInt(1), ThisUpdate: time.Now().Add(-time.Hour), NextUpdate: time.Now().Add(time.Hour),
		RevokedCertificateEntries: []x509.RevocationListEntry{
			{SerialNumber: revoked.Leaf.SerialNumber, RevocationTime: time.Now().Add(-time.Minute)},
		},
	}, ca.Leaf, ca.PrivateKey.(crypto.Signer)))), 0o600)
	names := func(names ...string) func(*x509.Certificate) { return func(c *x509.Certificate) { c.DNSNames = names } }
	withChain := issue(host, between, nil)
	withChain.Certificate = append(withChain.Certificate, between.Leaf.Raw)
	certificates := map[string]*tls.Certificate{
		"Common Name":         issue(host, ca, nil),
		"capitals":            issue(strings.ToUpper(host), ca, nil),
		"star":                issue("*.example.test", ca, nil),
		"star for two labels": issue("*.test", ca, nil),
		"alternative name":    issue("other", ca, names("another", host)),
		"Common Name ignored": issue(host, ca, names("other")),
		"address as name":     issue("other", ca, names("127.0.0.1")),
		"self-signed":         own,
		"of a stranger":       issue(host, stranger, nil),
		"without its issuer":  issue(host, between, nil),
		"with its issuer":     withChain,
		"revoked":             revoked,
		"expired":             issue(host, ca, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }),
		"for clients": issue(host, ca, func(c *x509.Certificate) {
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		}),
	}
	if here.Major >= 15 { // an older libpq does not look at addresses
		certificates["address as Common Name"] = issue("127.0.0.1", ca, names("other"))
		certificates["address"] = issue(host, ca, func(c *x509.Certificate) {
			c.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
		})
	}
	for name, c := range certificates {
		m.shows(c)
		for _, more := range []string{
			"sslmode=verify-full sslrootcert=roots", "sslmode=verify-full sslrootcert=roots host=127.0.0.1",
			"sslmode=verify-ca sslrootcert=roots",
			"sslmode=verify-ca sslrootcert=between", "sslmode=verify-ca sslrootcert=chain",
			"sslmode=verify-ca sslrootcert=missing",
			"sslmode=require sslrootcert=missing", "sslmode=require sslrootcert=roots sslcrl=revoked",
			"sslmode=require sslrootcert=roots sslcrl=missing",
			"sslmode=prefer sslrootcert=roots",
		} {
			if c != own || !strings.Contains(more, "sslcrl=revoked") {
				// versions of OpenSSL differ on whether a root needs a list
				m.compareTLS(fmt.Sprintf("application_name='%s' host=%s %s", name, host, more))
			}
		}
	}
	m.shows(certificates["Common Name"])
	require.True(t, m.compareTLS("host="+host+" sslmode=verify-full sslrootcert=roots"))
	if here.Major >= 13 {
		require.True(t, m.compareTLS("sslmode=require ssl_max_protocol_version=tlsv1.2"))
	}
	const unnamed = "hostaddr=127.0.0.1 port=%d sslmode=verify-full sslrootcert=roots"
	want, _ := m.byLibpq(fmt.Sprintf(unnamed, m.port))
	_, err := m.byUs(fmt.Sprintf(unnamed, m.port))
	require.Contains(t, []string{notLetIn, notTried}, want)
	require.ErrorContains(t, err, "needs a host beside hostaddr")
}

func TestRealClientCertificatesAsLibpqReadsThem(t *testing.T) {
	m := newMirror(t)
	m.shows(issue("server", nil, nil))
	rep := issue("rep", issue("ca", nil, authority), nil)
	cert, key := inPEM("CERTIFICATE", rep.Leaf.Raw), must(x509.MarshalECPrivateKey(rep.PrivateKey.(*ecdsa.PrivateKey)))
	//nolint:staticcheck // libpq reads it
	locked := must(x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", key, []byte("sesame"), x509.PEMCipherAES256))
	m.put("data/cert", cert, 0o644)
	m.put("data/key", inPEM("EC PRIVATE KEY", key), 0o600)
	m.put("data/open", inPEM("EC PRIVATE KEY", key), 0o644)
	m.put("data/der", string(key), 0o600)
	m.put("data/both", cert+inPEM("EC PRIVATE KEY", key), 0o600)
	m.put("data/locked", string(pem.EncodeToMemory(locked)), 0o600)
	cases := map[string]bool{
		"sslcert=cert sslkey=key": true, "sslcert=both sslkey=both": true, "sslcert=missing sslkey=missing": true,
		"sslkey=key": true, "sslcert=cert": false, "sslcert=cert sslkey=open": false, "sslcert=key sslkey=key": false,
	}
	if here.Major >= 13 {
		cases["sslcert=cert sslkey=der"] = true // libpq 12 refuses that, and this package does not
		cases["sslcert=cert sslkey=locked sslpassword=sesame"], cases["sslcert=cert sslkey=locked sslpassword=wrong"] =
			true, false
	}
	for more, want := range cases {
		assert.Equal(t, want, m.compareTLS("sslmode=require "+more), more)
		assert.Equal(t, want, m.compareTLS("sslmode=prefer "+more), more)
	}
	if here.Major < heedsHome {
		return
	}
	m.put(".postgresql/postgresql.key", inPEM("EC PRIVATE KEY", key), 0o600)
	require.True(t, m.compareTLS("sslmode=require sslcert=cert"), "the user's own key")
}
