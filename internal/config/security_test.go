package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func brokerFlags(settings string) (flags []string) {
	for _, s := range strings.Fields(settings) {
		flags = append(flags, "--korvet.broker."+s)
	}
	return flags
}

func TestListenersInheritTheDefaultListenersSecurity(t *testing.T) {
	c, values, err := Load(Sources{
		File: securitytest.WriteFile(t,
			"korvet.broker.listeners:\n- {name: Inside, port: 1, host: 127.0.0.2, sasl: {mechanisms: [plain]}}"),
		Env: []string{
			"KORVET_BROKER_LISTENERS_0_PORT=29092",
			"KORVET_BROKER_LISTENERS_0_KEY_PASSWORD_FILE=" + securitytest.WriteFile(t, "hunter2\n"),
		},
		Flags: brokerFlags("tls=true cert-file=c key-file=k sasl.enabled=true advertised-port=443"),
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []Listener{{
		Name: "inside", Group: "korvet.broker.listeners[0].", Host: "127.0.0.2", Port: 29092,
		AdvertisedHost: "127.0.0.2",
		TLS:            TLS{Enabled: true, CertFile: "c", KeyFile: "k", KeyPassword: "hunter2"},
		SASL:           SASL{true, "plain"},
	}}
	if !slices.Equal(c.Broker.ExtraListeners, want) {
		t.Errorf("got %+v, want %+v", c.Broker.ExtraListeners, want)
	}
	if strings.Contains(fmt.Sprint(values.All()), "hunter2") {
		t.Error("the key password is shown")
	}
}

func TestSecretsComeFromFiles(t *testing.T) {
	c, values, err := Load(Sources{NoFile: true,
		Env:   []string{"KORVET_REDIS_PASSWORD_FILE=" + securitytest.WriteFile(t, " hunter2 \r\n")},
		Flags: []string{"--korvet.redis.uri-file=" + securitytest.WriteFile(t, "redis://u:hunter2@localhost\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	if c.Messages.Password != " hunter2 " || c.Redis.URI != "redis://u:hunter2@localhost" ||
		strings.Contains(fmt.Sprint(values.All()), "hunter2") {
		t.Errorf("got %+v, shown as %v", c.Redis, values.All())
	}
}

func TestMappingRulesAreNotTakenForPasswordsOrPlaceholders(t *testing.T) {
	const rule = "RULE:[1:$1@$0]s/(?<user>.*)@.*/${user}/"
	_, values, err := Load(Sources{
		NoFile: true, Flags: brokerFlags("sasl.kerberos.principal-to-local-rules=" + rule),
		Warn: func(warning string) { t.Error(warning) },
	})
	if err != nil {
		t.Fatal(err)
	}
	if shown, _ := values.lookup(kerberosGroup + "principal-to-local-rules"); shown.Text != rule {
		t.Errorf("the rule is shown as %s", shown.Text)
	}
}

func TestInvalidSecuritySettings(t *testing.T) {
	for settings, want := range map[string]string{
		"tls=true key-password=hunter2":                                                            "needs korvet.broker.cert-file",
		"tls=true cert-file=c key-file=k client-auth-required=true":                                "trust-cert-file",
		"sasl.enabled=true sasl.mechanisms=PLAIN":                                                  "needs TLS",
		"sasl.enabled=true sasl.mechanisms=":                                                       "must be a list",
		"sasl.mechanisms=NTLM":                                                                     "must be a list",
		"sasl.enabled=true sasl.mechanisms=OAUTHBEARER":                                            "jwks-endpoint-url",
		"sasl.oauthbearer.jwks-endpoint-url=file:///keys":                                          "expected-audience",
		"sasl.oauthbearer.jwks-endpoint-url=file:///k sasl.oauthbearer.jwks-endpoint-token-file=t": "needs an https URL",

		"sasl.enabled=true sasl.mechanisms=GSSAPI":            "needs korvet.broker.sasl.kerberos.keytab-file",
		"sasl.kerberos.service-name=kafka/host":               "without a host",
		"sasl.kerberos.principal-to-local-rules=RULE:[1:$2]":  "invalid rule `RULE:[1:$2]`",
		"ssl.principal-mapping-rules=DEFAULT,RULE:(?!a).*/b/": "invalid rule `RULE:(?!a).*/b/`",

		"listeners[0].name=a":                                  "listeners[0].port: is missing",
		"listeners[1].name=a listeners[1].port=1":              "listeners[0].name: is missing",
		"listeners[0].name=http listeners[0].port=1":           "unique name",
		"listeners[0].name=a listeners[0].port=9092":           "used by another listener",
		"listeners[0].key-pasword=hunter2":                     "did you mean key-password",
		"key-password-file=" + securitytest.WriteFile(t, "\n"): "empty",
		"key-password-file=" + t.TempDir() + "/missing":        "no such file",
	} {
		if _, _, err := Load(Sources{NoFile: true, Flags: brokerFlags(settings)}); err == nil ||
			!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", settings, err, want)
		}
	}
}
