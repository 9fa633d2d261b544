package libpq

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
)

// ErrCertificate means that a connection failed because of a certificate or key, the server's or the client's.
var ErrCertificate = errors.New("certificate")

// certificateError marks an error as ErrCertificate and keeps its message.
type certificateError struct{ error }

func (e certificateError) Is(target error) bool { return target == ErrCertificate }
func (e certificateError) Unwrap() error        { return e.error }

func badCertificate(format string, args ...any) error {
	return certificateError{fmt.Errorf(format, args...)}
}

// CertificateCause returns the certificate error among the errors of several attempts; nil if there is none. An alert
// of TLS counts, too: it is how a server refuses the client's certificate.
func CertificateCause(err error) error {
	if cause, ok := errors.AsType[certificateError](err); ok {
		return cause
	}
	if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
		return alert
	}
	return nil
}

// trust holds what a server's certificate is verified against. Go's own rules differ from libpq's: they ignore the
// Common Name and revocation.
type trust struct {
	roots         *x509.CertPool // nil if any certificate will do
	intermediates *x509.CertPool // certificates in the same file that are not self-signed
	source        string         // where both came from, for messages
	revoked       revocations
	host          string // the name that the certificate must have; empty for any
}

// readTrust reads the root certificates and revocation lists. As in libpq, the server is verified in every sslmode if
// the root certificate file exists.
func (c Client) readTrust(v Values, s Server) (t trust, err error) {
	if v.sslMode() == "verify-full" {
		t.host = s.Host
	}
	t.source, t.intermediates = cmp.Or(v["sslrootcert"], c.inHome(userRoots)), x509.NewCertPool()
	if t.source == systemRoots {
		t.source = "the system's authorities"
		t.roots, err = x509.SystemCertPool()
		return t, err
	}
	f, err := c.read(t.source)
	switch {
	case err != nil, f.info == nil && !v.sslMode().verifies():
		return t, err
	case f.err != nil:
		return t, refusal{badCertificate("the root certificate (sslrootcert) cannot be read: %w", f.err)}
	}
	if err := t.addAuthorities(f.text); err != nil {
		return t, err
	}
	t.revoked, err = c.readRevocations(v)
	return t, err
}

// addAuthorities adds the certificates in text. As in OpenSSL, only self-signed ones are roots; the others are
// intermediates.
func (t *trust) addAuthorities(text []byte) error {
	t.roots = x509.NewCertPool()
	found := false
	for _, der := range pemBlocks(text, "CERTIFICATE") {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			continue // a bundle of many may have an odd one
		}
		if found = true; bytes.Equal(cert.RawIssuer, cert.RawSubject) {
			t.roots.AddCert(cert)
		} else {
			t.intermediates.AddCert(cert)
		}
	}
	if !found {
		return badCertificate("%s (sslrootcert) has no certificate that can be read, expected one in PEM", t.source)
	}
	return nil
}

func pemBlocks(text []byte, kind string) (found [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == kind {
			found = append(found, block.Bytes)
		}
	}
	return found
}

// verify verifies the chain that a server sent: its own certificate, then its issuers'.
func (t trust) verify(sent []*x509.Certificate) error {
	if t.roots == nil {
		return nil
	}
	between := t.intermediates.Clone()
	for _, cert := range sent[1:] {
		between.AddCert(cert)
	}
	chains, err := sent[0].Verify(x509.VerifyOptions{Roots: t.roots, Intermediates: between})
	if err == nil {
		err = t.revoked.check(chains[0])
	}
	if err != nil {
		return badCertificate("the server's certificate is not trusted by %s: %w", t.source, err)
	}
	if t.host == "" {
		return nil
	}
	return verifyName(sent[0], t.host)
}

// verifyName compares the host with the alternative names of a certificate. The Common Name counts only if there is no
// alternative name of the host's kind, DNS name or IP address. See "Client Verification of Server Certificates" in
// PostgreSQL's manual.
func verifyName(cert *x509.Certificate, host string) error {
	ip := net.ParseIP(host)
	names := slices.Clone(cert.DNSNames)
	if ip == nil && len(cert.DNSNames) == 0 || ip != nil && len(cert.IPAddresses) == 0 {
		names = append(names, commonName(cert))
	}
	if slices.ContainsFunc(names, func(name string) bool {
		return nameFits(name, host)
	}) || slices.ContainsFunc(cert.IPAddresses, ip.Equal) {
		return nil
	}
	for _, address := range cert.IPAddresses {
		names = append(names, address.String())
	}
	return badCertificate("the server's certificate is for %q, not %s", strings.Join(names, ", "), host)
}

// commonName returns a certificate's first Common Name. Go's field of that name has the last.
func commonName(cert *x509.Certificate) string {
	for _, attribute := range cert.Subject.Names {
		if attribute.Type.Equal([]int{2, 5, 4, 3}) {
			return fmt.Sprint(attribute.Value)
		}
	}
	return ""
}

// nameFits reports whether a certificate's name matches host. A star matches the host's first label.
func nameFits(name, host string) bool {
	label, domain, _ := strings.Cut(host, ".")
	return strings.EqualFold(name, host) || label != "" && domain != "" && strings.EqualFold(name, "*."+domain)
}
