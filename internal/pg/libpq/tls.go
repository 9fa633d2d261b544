package libpq

import (
	"cmp"
	"crypto/tls"
	"errors"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// systemRoots is the value of sslrootcert that selects the system's trusted authorities instead of a file.
const systemRoots = "system"

// tlsVersions maps the lower-case names of TLS versions to Go's constants; libpq ignores case.
var tlsVersions = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// tlsRange returns the lowest and the highest version of TLS that are allowed.
func (v Values) tlsRange() (least, most uint16, err error) {
	lowest, set := v["ssl_min_protocol_version"]
	if !set {
		lowest = "TLSv1.2"
	}
	least = tlsVersions[strings.ToLower(cmp.Or(lowest, "TLSv1"))]
	most = tlsVersions[strings.ToLower(cmp.Or(v["ssl_max_protocol_version"], "TLSv1.3"))]
	switch {
	case least == 0 || most == 0:
		err = refusef("ssl_min_protocol_version or ssl_max_protocol_version has an unknown value, expected TLSv1, " +
			"TLSv1.1, TLSv1.2 or TLSv1.3")
	case least > most:
		err = refusef("ssl_max_protocol_version is lower than ssl_min_protocol_version, whose default is TLSv1.2")
	}
	return least, most, err
}

// sslMode is a value of sslmode.
type sslMode string

func (v Values) sslMode() sslMode { return sslMode(cmp.Or(v["sslmode"], "prefer")) }

func (m sslMode) verifies() bool { return m == "verify-ca" || m == "verify-full" }
func (m sslMode) required() bool { return m == "require" || m.verifies() }

func (c Client) checkTLS(v Values, servers []Server) error {
	const systemRootsSince = 16
	system := v["sslrootcert"] == systemRoots
	switch {
	case system && c.Version < systemRootsSince:
		return refusef("sslrootcert=system needs libpq %d, and this is libpq %d", systemRootsSince, c.Version)
	case system && v.sslMode() != "verify-full":
		return refusef("sslrootcert=system needs sslmode=verify-full")
	case v.sslMode() == "verify-full" && slices.ContainsFunc(servers, func(s Server) bool { return s.unnamed }):
		return refusef("sslmode=verify-full needs a host beside hostaddr, to compare the server's certificate with")
	case v["sslnegotiation"] == "direct" && !v.sslMode().required():
		return refusef("sslnegotiation=direct needs sslmode=require, verify-ca or verify-full")
	}
	_, _, err := v.tlsRange()
	return err
}

// addTLS adds the connection attempts that sslmode asks for. If TLS is optional, an unusable file fails only the
// attempt with TLS.
func (c Client) addTLS(config *pgconn.Config, v Values, s Server) error {
	mode := v.sslMode()
	if mode == "disable" {
		return nil
	}
	secure, err := c.tlsConfig(v, s)
	if err != nil && (mode.required() || !errors.Is(err, ErrCertificate)) {
		return err
	}
	if err != nil {
		secure.VerifyConnection = func(tls.ConnectionState) error { return err }
	}
	config.SSLNegotiation, config.SSLCertMode = v["sslnegotiation"], v["sslcertmode"]
	other := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port}
	if mode == "allow" {
		other.TLSConfig = secure
	} else {
		config.TLSConfig = secure
	}
	if !mode.required() {
		config.Fallbacks = []*pgconn.FallbackConfig{other}
	}
	return nil
}

// tlsConfig builds the TLS settings for a server. The result is non-nil even with an error.
func (c Client) tlsConfig(v Values, s Server) (*tls.Config, error) {
	least, most, err := v.tlsRange()
	//nolint:gosec // see trust
	config := &tls.Config{InsecureSkipVerify: true, MinVersion: max(least, tls.VersionTLS12), MaxVersion: most}
	if err != nil {
		return config, err
	}
	if most < tls.VersionTLS12 {
		return config, errors.New("ssl_max_protocol_version below TLSv1.2 is not supported")
	}
	if sni, set := v["sslsni"]; !set || strings.HasPrefix(sni, "1") {
		config.ServerName = s.Host // an address is not sent
	}
	if v["sslnegotiation"] == "direct" {
		config.NextProtos = []string{"postgresql"}
	}
	trusted, err := c.readTrust(v, s)
	if err != nil {
		return config, err
	}
	config.VerifyConnection = func(state tls.ConnectionState) error { return trusted.verify(state.PeerCertificates) }
	own, err := c.readIdentity(v)
	if own != nil { // it is sent regardless of the authorities that the server names
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return own, nil }
	}
	return config, err
}
