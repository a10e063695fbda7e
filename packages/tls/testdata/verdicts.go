// Writes verdicts.jsonl: random certificates, and what Go's crypto/x509 says about them. The test of verify.ts must agree.
//
//	go run verdicts.go 1 >verdicts.jsonl    (1 is the seed; with "all" after it, each case is printed)
package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"math/big"
	"math/rand"
	"net"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"time"
)

// A Case has DER certificates. For a client's certificate, Host is empty.
type Case struct {
	Sent  [][]byte `json:"sent"`
	Roots [][]byte `json:"roots"`
	Host  string   `json:"host"`
	Now   int64    `json:"now"`
	Error string   `json:"error"`
}

// An issuer has a certificate and its key.
type issuer struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// Maximum number of cases with the same verdict.
const (
	perRefusal  = 5
	perApproval = 40
)

var (
	r    *rand.Rand
	keys []*ecdsa.PrivateKey
	now  = time.Now().Truncate(time.Second)
)

func chance(p float64) bool { return r.Float64() < p }
func pick[T any](of ...T) T { return of[r.Intn(len(of))] }

// issue signs a certificate with a random key, and returns nil if Go refuses to make it.
func issue(t *x509.Certificate, parent *issuer) *issuer {
	t.SerialNumber = big.NewInt(r.Int63())
	t.NotBefore, t.NotAfter = now.Add(-time.Hour), now.Add(time.Hour)
	if chance(0.03) {
		t.NotAfter = now.Add(-time.Minute)
	}
	if chance(0.03) {
		nsCertType := asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
		t.ExtraExtensions = []pkix.Extension{{Id: nsCertType, Critical: chance(0.5), Value: []byte{3, 2, 6, 0x40}}}
	}
	key := pick(keys...)
	signer := issuer{t, key}
	if parent != nil {
		signer = *parent
	}
	der, err := x509.CreateCertificate(crand.Reader, t, signer.cert, key.Public(), signer.key)
	if err != nil {
		return nil
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil
	}
	return &issuer{cert, key}
}

func purposes() []x509.ExtKeyUsage {
	client, server := x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth
	both := []x509.ExtKeyUsage{server, client}
	return pick(nil, both, both, both, []x509.ExtKeyUsage{client}, []x509.ExtKeyUsage{server}, []x509.ExtKeyUsage{x509.ExtKeyUsageAny})
}

func network(text string) []*net.IPNet {
	_, n, _ := net.ParseCIDR(text)
	return []*net.IPNet{n}
}

func newIssuer(parent *issuer) *issuer {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: pick("root", "etcd CA")}, BasicConstraintsValid: true, IsCA: !chance(0.04), MaxPathLen: -1}
	t.BasicConstraintsValid = t.IsCA || chance(0.5)
	if t.IsCA && chance(0.15) {
		t.MaxPathLen, t.MaxPathLenZero = r.Intn(2), true
	}
	t.KeyUsage = pick(0, x509.KeyUsageCertSign, x509.KeyUsageCertSign, x509.KeyUsageCertSign|x509.KeyUsageCRLSign)
	if chance(0.04) {
		t.KeyUsage = x509.KeyUsageDigitalSignature
	}
	if chance(0.15) {
		t.ExtKeyUsage = purposes()
	}
	if chance(0.25) {
		t.PermittedDNSDomainsCritical = chance(0.8)
		t.PermittedDNSDomains = pick(nil, []string{"example.com"}, []string{".example.com"}, []string{"other.org"})
		t.ExcludedDNSDomains = pick(nil, nil, []string{"a.example.com"}, []string{"other.org"})
		t.PermittedIPRanges = pick(nil, network("127.0.0.0/8"), network("::/0"))
		t.ExcludedIPRanges = pick(nil, nil, network("127.0.0.0/8"))
		t.PermittedEmailAddresses = pick(nil, nil, []string{"example.com"}, []string{"ops@example.com"})
		t.ExcludedURIDomains = pick(nil, nil, []string{".example.com"})
	}
	return issue(t, parent)
}

func newLeaf(parent *issuer) *issuer {
	t := &x509.Certificate{Subject: pkix.Name{CommonName: pick("root", "m1")}, ExtKeyUsage: purposes()}
	t.KeyUsage = pick(0, x509.KeyUsageDigitalSignature, x509.KeyUsageKeyEncipherment|x509.KeyUsageDataEncipherment)
	if !chance(0.05) {
		t.DNSNames = []string{pick("a.example.com", "*.example.com", "example.com", "A.Example.COM", "other.org", "f*.example.com", "a.example.com.")}
		t.IPAddresses = pick(nil, []net.IP{net.ParseIP("127.0.0.1")}, []net.IP{net.ParseIP("127.0.0.1"), net.ParseIP("::1")})
		t.EmailAddresses = pick(nil, nil, nil, []string{"ops@example.com"}, []string{"a@b.example.com"})
		if chance(0.15) {
			uri, _ := url.Parse(pick("spiffe://a.example.com/x", "spiffe://cluster.local/x", "urn:a:b"))
			t.URIs = []*url.URL{uri}
		}
	}
	return issue(t, parent)
}

func main() {
	seed, _ := strconv.ParseInt(os.Args[1], 10, 64)
	r = rand.New(rand.NewSource(seed))
	for range 4 {
		key, _ := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
		keys = append(keys, key)
	}
	// Names in an error do not make it another verdict.
	names := regexp.MustCompile(`"[^"]*"|\S*\d\S*|\S+\.(com|org)\S*`)
	found := map[string]int{}
	out := json.NewEncoder(os.Stdout)
	for range 6_000 {
		var issuers []*issuer
		for range 1 + r.Intn(4) {
			var parent *issuer
			if len(issuers) > 0 && chance(0.7) {
				parent = pick(issuers...)
			}
			if made := newIssuer(parent); made != nil {
				issuers = append(issuers, made)
			}
		}
		if len(issuers) == 0 {
			continue
		}
		leaf := newLeaf(pick(issuers...))
		if leaf == nil {
			continue
		}
		roots, sent := x509.NewCertPool(), x509.NewCertPool()
		one := Case{Sent: [][]byte{leaf.cert.Raw}, Roots: [][]byte{}, Now: now.UnixMilli()}
		for _, a := range issuers {
			if chance(0.6) {
				roots.AddCert(a.cert)
				one.Roots = append(one.Roots, a.cert.Raw)
			}
			if chance(0.6) {
				sent.AddCert(a.cert)
				one.Sent = append(one.Sent, a.cert.Raw)
			}
		}
		options := x509.VerifyOptions{Roots: roots, Intermediates: sent, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
		if chance(0.5) {
			one.Host = pick("127.0.0.1", "127.0.0.1", "::1", "a.example.com", "x.a.example.com", "other.org")
			options.DNSName, options.KeyUsages = one.Host, nil
		}
		if _, err := leaf.cert.Verify(options); err != nil {
			one.Error = err.Error()
		}
		verdict, limit := names.ReplaceAllString(one.Error, ""), perRefusal
		if one.Error == "" {
			limit = perApproval
		}
		if found[verdict]++; found[verdict] <= limit || len(os.Args) > 2 {
			out.Encode(one)
		}
	}
}
