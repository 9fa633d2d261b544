package libpq

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// revocations holds certificate revocation lists. It uses Go's older type, because the newer one cannot read version 1
// lists, which `openssl ca` creates unless told to number them.
type revocations struct {
	required bool // each certificate needs a list of its issuer
	lists    []*pkix.CertificateList
}

// readRevocations reads sslcrl and the files of sslcrldir, or without both the user's root.crl. If the file is named
// and cannot be used, libpq goes on without any list.
func (c Client) readRevocations(v Values) (r revocations, err error) {
	dir, path := v["sslcrldir"], v["sslcrl"]
	if dir == "" {
		path = cmp.Or(path, c.inHome(".postgresql/root.crl"))
	}
	if path != "" {
		if err := r.add(c, path); err != nil || len(r.lists) == 0 {
			return r, err
		}
	}
	if r.required = path != "" || dir != ""; dir == "" {
		return r, nil
	}
	var entries []os.DirEntry
	// Without lists nobody is trusted.
	if err := c.As(func() error { entries, _ = os.ReadDir(dir); return nil }); err != nil {
		return r, err
	}
	for _, entry := range entries {
		if strings.HasPrefix(filepath.Ext(entry.Name()), ".r") { // as `openssl rehash` names them
			if err := r.add(c, filepath.Join(dir, entry.Name())); err != nil {
				return r, err
			}
		}
	}
	return r, nil
}

func (r *revocations) add(c Client, path string) error {
	f, err := c.read(path)
	for _, der := range pemBlocks(f.text, "X509 CRL") {
		list, err := x509.ParseDERCRL(der) //nolint:staticcheck // see revocations
		if err != nil {
			return badCertificate("the list of revoked certificates in %s cannot be read: %w", path, err)
		}
		r.lists = append(r.lists, list)
	}
	return err
}

// check returns an error if a certificate in the chain from the server to a root is revoked, or its issuer has no valid
// list.
func (r revocations) check(chain []*x509.Certificate) error {
	if !r.required {
		return nil
	}
	for n, cert := range chain[:len(chain)-1] {
		issuer, listed := chain[n+1], false
		for _, list := range r.lists {
			next := list.TBSCertList.NextUpdate
			//nolint:staticcheck // see revocations
			if issuer.CheckCRLSignature(list) != nil || !next.IsZero() && time.Now().After(next) {
				continue
			}
			listed = true
			if slices.ContainsFunc(list.TBSCertList.RevokedCertificates, func(one pkix.RevokedCertificate) bool {
				return one.SerialNumber.Cmp(cert.SerialNumber) == 0
			}) {
				return fmt.Errorf("%q is revoked", cert.Subject)
			}
		}
		if !listed {
			return fmt.Errorf("the revocation list of %q is missing or has expired", issuer.Subject)
		}
	}
	return nil
}
