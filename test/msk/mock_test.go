// Package msk tests the login to Amazon MSK against mocks of its brokers and of STS.
package msk

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

const region = "eu-west-1"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func credentialsOf(key string) aws.Credentials {
	return aws.Credentials{AccessKeyID: key, SecretAccessKey: "secret/of+" + key, SessionToken: "token/of+" + key + "=="}
}

// signer returns the access key of a login for a host, or "" if the SDK would have signed it differently.
func signer(t *testing.T, message []byte, host string) string {
	var fields map[string]string
	_ = json.Unmarshal(message, &fields)
	key, _, _ := strings.Cut(fields["x-amz-credential"], "/")
	signed, _ := time.Parse("20060102T150405Z", fields["x-amz-date"])

	request, _ := http.NewRequest(http.MethodGet, "https://"+host+"/?Action=kafka-cluster:Connect&X-Amz-Expires=900", nil)
	address, _, err := v4.NewSigner().PresignHTTP(t.Context(), credentialsOf(key), request,
		fmt.Sprintf("%x", sha256.Sum256(nil)), "kafka-cluster", region, signed)
	if err != nil || fields["host"] != host || fields["version"] != "2020_10_22" {
		return ""
	}

	presigned, _ := url.Parse(address)
	for name, values := range presigned.Query() {
		if fields[strings.ToLower(name)] != values[0] {
			return ""
		}
	}
	return key
}

// account is all of AWS that the test and its commands can see: a credentials file and STS.
type account struct {
	file string

	mu       sync.Mutex
	lifetime time.Duration // of a role's credentials; 0 makes STS refuse
	requests []string      // to STS: the caller's key and region, the role, the session and the external id
}

func newAccount(t *testing.T, lifetime time.Duration) *account {
	a := &account{file: filepath.Join(t.TempDir(), "credentials"), lifetime: lifetime}
	sts := httptest.NewServer(a)
	t.Cleanup(sts.Close)

	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL) // The role of a profile ignores AWS_ENDPOINT_URL.
	t.Setenv("HTTPS_PROXY", sts.URL)          // A request for a real host ends at the mock.
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", a.file)
	t.Setenv("AWS_CONFIG_FILE", securitytest.WriteFile(t, "[profile chained]\nrole_arn=reader\nsource_profile=other\n"))
	a.writeKeys(t, "DEFAULT")
	return a
}

func (a *account) writeKeys(t *testing.T, defaultKey string) {
	var text []byte
	for profile, key := range map[string]string{"default": defaultKey, "other": "OTHER"} {
		c := credentialsOf(key)
		text = fmt.Appendf(text, "[%s]\naws_access_key_id=%s\naws_secret_access_key=%s\naws_session_token=%s\n",
			profile, key, c.SecretAccessKey, c.SessionToken)
	}
	check(t, os.WriteFile(a.file, text, 0o600))
}

func (a *account) setLifetime(lifetime time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.lifetime = lifetime
}

func (a *account) assumed() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return strings.Join(a.requests, "; ")
}

// ServeHTTP answers AssumeRole with the keys ROLE1, ROLE2 and so on.
func (a *account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.lifetime == 0 || r.Method != http.MethodPost {
		w.WriteHeader(http.StatusForbidden)
		return
	}

	scope := strings.Split(strings.TrimPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential="), "/")
	request := fmt.Sprintln(scope[0], scope[2], r.FormValue("RoleArn"), r.FormValue("RoleSessionName"), r.FormValue("ExternalId"))
	a.requests = append(a.requests, strings.TrimSpace(request))

	c := credentialsOf(fmt.Sprint("ROLE", len(a.requests)))
	fmt.Fprintf(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>%s</AccessKeyId>
<SecretAccessKey>%s</SecretAccessKey><SessionToken>%s</SessionToken><Expiration>%s</Expiration>
</Credentials></AssumeRoleResult></AssumeRoleResponse>`,
		c.AccessKeyID, c.SecretAccessKey, c.SessionToken, time.Now().Add(a.lifetime).UTC().Format(time.RFC3339))
}

// mockBroker puts MSK's login in front of a korvet.
type mockBroker struct {
	t          *testing.T
	backend    string
	properties string       // that reach it, without a login
	keys       sync.Map     // that have logged in
	abandoned  atomic.Int32 // connections that the client has closed during a login
}

func startMockBroker(t *testing.T) *mockBroker {
	ca := securitytest.NewCA(t)
	certificate, err := tls.LoadX509KeyPair(ca.Issue("broker"))
	check(t, err)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{certificate}})
	check(t, err)
	t.Cleanup(func() { listener.Close() })

	advertise := fmt.Sprint("--korvet.broker.advertised-port=", listener.Addr().(*net.TCPAddr).Port)
	backend := harness.Start(t, harness.Options{Own: true, Args: []string{advertise}})
	m := &mockBroker{t: t, backend: backend.Addr, properties: fmt.Sprintf(
		"bootstrap.servers=%s\nschema.registry.url=%s\nsecurity.protocol=SASL_SSL\nssl.truststore.location=%s\n",
		listener.Addr(), backend.URL(""), ca.File)}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go m.serve(conn)
		}
	}()
	return m
}

func (m *mockBroker) serve(client net.Conn) {
	defer client.Close()
	backend, err := net.Dial("tcp", m.backend)
	if err != nil {
		return
	}
	defer backend.Close()

	loggedIn := false
	for request := readFrame(client); request != nil; request = readFrame(client) {
		var response []byte
		switch key := kmsg.Key(binary.BigEndian.Uint16(request)); {
		case key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate:
			response, loggedIn = m.answerLogin(request)
		case key == kmsg.ApiVersions || loggedIn:
			_, _ = backend.Write(kbin.AppendBytes(nil, request))
			response = readFrame(backend)
		default:
			return
		}
		_, _ = client.Write(kbin.AppendBytes(nil, response))
	}

	if !loggedIn {
		m.abandoned.Add(1)
	}
}

func readFrame(conn net.Conn) []byte {
	var size uint32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(conn, frame); err != nil {
		return nil
	}
	return frame
}

func (m *mockBroker) answerLogin(frame []byte) (response []byte, loggedIn bool) {
	in := kbin.Reader{Src: frame}
	request := kmsg.RequestForKey(in.Int16())
	request.SetVersion(in.Int16())
	header := kbin.AppendInt32(nil, in.Int32())
	in.NullableString() // the client id
	if request.IsFlexible() {
		kmsg.SkipTags(&in)
		header = append(header, 0)
	}
	_ = request.ReadFrom(in.Src)

	if handshake, ok := request.(*kmsg.SASLHandshakeRequest); ok {
		answer := kmsg.SASLHandshakeResponse{Version: handshake.Version}
		if handshake.Mechanism != "AWS_MSK_IAM" {
			answer.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		}
		return answer.AppendTo(header), false
	}

	answer := kmsg.SASLAuthenticateResponse{
		Version: request.GetVersion(), SASLAuthBytes: []byte(`{"version":"2020_10_22"}`), SessionLifetimeMillis: 2000,
	}
	key := signer(m.t, request.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, "127.0.0.1")
	if key == "" {
		answer.ErrorCode = kerr.SaslAuthenticationFailed.Code
	}
	m.keys.Store(key, true)
	return answer.AppendTo(header), key != ""
}

func (m *mockBroker) hasSeen(key string) bool {
	_, seen := m.keys.Load(key)
	return seen
}
