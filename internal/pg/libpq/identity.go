package libpq

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"strings"
	"syscall"
)

// readIdentity reads the client's certificate and its key; nil for none. A certificate that is missing is no error,
// even if it was named: the server may not ask for it.
func (c Client) readIdentity(v Values) (*tls.Certificate, error) {
	if v["sslcertmode"] == "disable" {
		return nil, nil
	}
	certPath := cmp.Or(v["sslcert"], c.inHome(userCertificate))
	keyPath := cmp.Or(v["sslkey"], c.inHome(".postgresql/postgresql.key"))
	cert, err := c.read(certPath)
	if err != nil || cert.isMissing() {
		return nil, err
	}
	key, err := c.read(keyPath)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(cert.err, key.err); err != nil {
		return nil, refusal{badCertificate("the client's certificate (sslcert, sslkey) cannot be read: %w", err)}
	}
	if !isPrivateKey(key.info) {
		return nil,
			refusal{
				badCertificate(
					"%s, the key of the client's certificate, has mode %04o, expected 0600, or 0640 if it is root's",
					keyPath, key.info.Mode().Perm()),
			}
	}
	plain, err := plainKey(key.text, v["sslpassword"])
	if err != nil {
		return nil, badCertificate("%s, the key of the client's certificate: %w", keyPath, err)
	}
	pair, err := tls.X509KeyPair(cert.text, plain)
	if err != nil {
		return nil, badCertificate("the client's certificate in %s, with the key in %s: %w", certPath, keyPath, err)
	}
	return &pair, nil
}

func isPrivateKey(info fs.FileInfo) bool {
	if owner, known := info.Sys().(*syscall.Stat_t); known && owner.Uid == 0 {
		return info.Mode().Perm()&0o037 == 0
	}
	return info.Mode().Perm()&0o077 == 0
}

// plainKey converts a key in DER or PEM to unencrypted PEM.
//
//nolint:staticcheck // the old encryption is weak, and libpq reads it
func plainKey(text []byte, passphrase string) ([]byte, error) {
	block, rest := pem.Decode(text)
	for block != nil && !strings.HasSuffix(block.Type, "PRIVATE KEY") {
		block, rest = pem.Decode(rest)
	}
	var err error
	switch {
	case block == nil:
	case block.Type == "ENCRYPTED PRIVATE KEY":
		err = errors.New("a key that is encrypted by PKCS #8 is not supported, expected one without a passphrase")
	case x509.IsEncryptedPEMBlock(block):
		if text, err = x509.DecryptPEMBlock(block, []byte(passphrase)); err != nil {
			err = errors.New("it is encrypted, and sslpassword does not open it")
		}
	default:
		text = block.Bytes
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: text}), err
}
