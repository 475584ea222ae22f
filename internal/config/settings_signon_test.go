package config

import (
	"strings"
	"testing"
)

func TestSingleSignOnNeedsASafeSetup(t *testing.T) {
	for want, spoil := range map[string]func(*Config){
		"":                                 func(*Config) {},
		"korvet.broker.acl.enabled=true":   func(c *Config) { c.ACL.Enabled = false },
		"needs logins":                     func(c *Config) { c.Broker.SASL.Enabled = false },
		"client-secret must be set":        func(c *Config) { c.Login.SignOn.ClientSecret = "" },
		"needs korvet.console.oidc.issuer": func(c *Config) { c.Login.SignOn.Issuer = "" },
	} {
		var c Config
		c.ACL.Enabled = true
		c.Broker.SASL.Enabled = true
		c.Login.SignOn = SignOn{Issuer: "https://login.example.com", ClientID: "korvet", ClientSecret: "secret", UserClaim: "email"}
		spoil(&c)

		got := ""
		c.validateSignOn(func(wrong bool, name string, _ any, message string) {
			if wrong {
				got += name + " " + message
			}
		})
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	for issuer, isValid := range map[string]bool{
		"https://login.example.com/realms/a": true, "http://localhost:8081": true, "http://[::1]:8081": true,
		"http://login.example.com": false, "login.example.com": false, "https://a:b@login.example.com": false,
	} {
		if problem := issuerURL(issuer); (problem == "") != isValid {
			t.Errorf("%s: %q", issuer, problem)
		}
	}
}
