package clients_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

const loginTopic = "logins"

// login is one way to authenticate: a SASL mechanism, or mTLS.
type login struct {
	Method, Protocol, Addr          string
	CA, Cert, Key                   string
	User, Password, Token, TokenURL string
	tls                             *tls.Config
}

// startLogins starts a broker on which only alice may do anything, and returns all ways to log in as her.
func startLogins(t *testing.T, flags ...string) []login {
	ca, issuer, redis := securitytest.NewCA(t), securitytest.NewIssuer(t), redistest.Start(t)
	l := login{Protocol: "SASL_SSL", CA: ca.File, User: "alice", Password: "s3cret, =x", Token: issuer.Token("alice", nil), TokenURL: issuer.URL + "/token", tls: ca.ClientConfig()}
	harness.CreateUser(t, redis, l.User, l.Password)
	mechanisms := []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}
	mutual, listener := harness.ListenerSettings(t, 0, "mutual", "sasl.enabled=false", "client-auth-required=true", "trust-cert-file="+ca.File)
	l.Addr = harness.Start(t, harness.Options{Own: true, Redis: redis, Args: slices.Concat(harness.TLSSettings(ca), issuer.Settings(), listener, flags, []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.sasl.mechanisms=" + strings.Join(mechanisms, ","),
		"--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:alice;User:CN=alice",
	})}).Addr
	var all []login
	for _, l.Method = range mechanisms {
		all = append(all, l)
	}
	l.Method, l.Protocol, l.Addr, l.tls = "mTLS", "SSL", mutual, ca.MutualConfig("alice")
	l.Cert, l.Key = ca.Issue("alice")
	return append(all, l)
}

func TestClientsLogInByEveryMechanism(t *testing.T) {
	dir, logins := harness.Clients(t), startLogins(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	run := func(input, program string, args ...string) {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s %s: %v\n%s", program, input, err, out)
		}
	}
	missing := map[string]bool{}
	var javaFiles []string
	for _, l := range logins {
		if err := l.franz(t).ProduceSync(ctx, &kgo.Record{Topic: loginTopic, Value: []byte("franz-go/" + l.Method)}).FirstErr(); err != nil {
			t.Fatalf("franz-go with %s: %v", l.Method, err)
		}
		l.produceSarama(t, sarama.SASLHandshakeV1)
		for _, name := range []string{"franz-go", "Sarama", "Java", "confluent-kafka", "kafka-python"} {
			missing[name+"/"+l.Method] = true
		}
		file := l.javaProperties(t, "Java/"+l.Method)
		javaFiles = append(javaFiles, file)
		run("", harness.Binary(t), "topics", "--describe", "--topic", loginTopic, "--bootstrap-server", l.Addr, "--command-config", file)
		if l.Method != "OAUTHBEARER" { // kcat has no token callback, and Sarama needs handshake version 1 for it
			l.produceSarama(t, sarama.SASLHandshakeV0)
			run("kcat/"+l.Method+"\n", "kcat", "-P", "-b", l.Addr, "-t", loginTopic, "-F", l.kcatProperties(t))
			missing["kcat/"+l.Method] = true
		}
	}
	encoded, _ := json.Marshal(logins)
	run("", filepath.Join(dir, "python", "bin", "python"), "-B", filepath.Join("python", "logins.py"), string(encoded))
	javaFiles = append(javaFiles, startLogins(t, "--korvet.broker.connections-max-reauth-ms=1s")[0].javaProperties(t, "reauthenticate"))
	run("", "java", append([]string{"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + logins[0].TokenURL,
		"-cp", filepath.Join(dir, "java", "lib", "*"), filepath.Join("testdata", "Logins.java")}, javaFiles...)...)

	for consumer := logins[0].franz(t, kgo.ConsumeTopics(loginTopic)); len(missing) > 0; {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("records are missing of %v: %v", missing, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
}

func (l login) franz(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	auth := franzscram.Auth{User: l.User, Pass: l.Password}
	for _, m := range []sasl.Mechanism{auth.AsSha256Mechanism(), auth.AsSha512Mechanism(), plain.Auth{User: l.User, Pass: l.Password}.AsMechanism(), oauth.Auth{Token: l.Token}.AsMechanism()} {
		if m.Name() == l.Method {
			opts = append(opts, kgo.SASL(m))
		}
	}
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(l.Addr), kgo.DialTLSConfig(l.tls), kgo.AllowAutoTopicCreation())...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func (l login) javaProperties(t *testing.T, clientID string) string {
	const module = "sasl.jaas.config=org.apache.kafka.common.security."
	text := fmt.Sprintf("client.id=%s\nbootstrap.servers=%s\nsecurity.protocol=%s\nssl.truststore.type=PEM\nssl.truststore.location=%s\nsasl.mechanism=%s\n", clientID, l.Addr, l.Protocol, l.CA, l.Method)
	password := fmt.Sprintf(" required \\\n  username=%q \\\n  password=%q;", l.User, l.Password)
	switch l.Method {
	case "mTLS":
		text += "ssl.keystore.type=PEM\nssl.keystore.location=" + securitytest.WriteFile(t, securitytest.ReadFile(t, l.Key)+securitytest.ReadFile(t, l.Cert))
	case "OAUTHBEARER":
		text += module + "oauthbearer.OAuthBearerLoginModule required;\nsasl.oauthbearer.token.endpoint.url=" + l.TokenURL +
			"\nsasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler" +
			"\nsasl.oauthbearer.client.credentials.client.id=" + l.User + "\nsasl.oauthbearer.client.credentials.client.secret=" + securitytest.ClientSecret
	case "PLAIN":
		text += module + "plain.PlainLoginModule" + password
	default:
		text += module + "scram.ScramLoginModule" + password
	}
	return securitytest.WriteFile(t, text)
}

func (l login) kcatProperties(t *testing.T) string {
	text := fmt.Sprintf("sasl.mechanism=%s\nsasl.username=%s\nsasl.password=%s\n", l.Method, l.User, l.Password)
	if l.Method == "mTLS" {
		text = fmt.Sprintf("ssl.certificate.location=%s\nssl.key.location=%s\n", l.Cert, l.Key)
	}
	// librdkafka 2.0 does not match a certificate's IP addresses.
	return securitytest.WriteFile(t, text+fmt.Sprintf("security.protocol=%s\nssl.ca.location=%s\nssl.endpoint.identification.algorithm=none\n", l.Protocol, l.CA))
}

func (l login) produceSarama(t *testing.T, handshake int16) {
	c := sarama.NewConfig()
	c.Producer.Return.Successes, c.Net.TLS.Enable, c.Net.TLS.Config = true, true, l.tls
	c.ApiVersionsRequest = handshake != sarama.SASLHandshakeV0
	s := &c.Net.SASL
	s.Enable, s.Mechanism, s.Version, s.User, s.Password = l.Method != "mTLS", sarama.SASLMechanism(l.Method), handshake, l.User, l.Password
	s.TokenProvider = &saramaLogin{login: l}
	s.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &saramaLogin{login: l} }
	producer, err := sarama.NewSyncProducer([]string{l.Addr}, c)
	if err == nil {
		defer producer.Close()
		_, _, err = producer.SendMessage(&sarama.ProducerMessage{Topic: loginTopic, Value: sarama.StringEncoder("Sarama/" + l.Method)})
	}
	if err != nil {
		t.Fatalf("Sarama with %s, handshake version %d: %v", l.Method, handshake, err)
	}
}

// saramaLogin supplies what Sarama leaves to applications.
type saramaLogin struct {
	*scram.ClientConversation
	login login
}

func (s *saramaLogin) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: s.login.Token}, nil
}

func (s *saramaLogin) Begin(user, password, authorizationID string) error {
	hash := scram.SHA256
	if s.login.Method == "SCRAM-SHA-512" {
		hash = scram.SHA512
	}
	client, err := hash.NewClient(user, password, authorizationID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}
