package clientconfig

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

const (
	krb5Module = "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required "
	iamModule  = "sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "
)

func parsed(t *testing.T, text string) Properties {
	p, err := parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestKerberosIsReadFromTheUsualProperties(t *testing.T) {
	for text, want := range map[string]string{
		krb5Module + `useKeyTab=true keyTab="/k" principal="a/b@C";`:     "GSSAPI,a/b@C,/k,",
		krb5Module + `useTicketCache=true ticketCache="/c" keyTab="/k";`: "GSSAPI,,,/c",
		"sasl.kerberos.keytab=/k\nsasl.kerberos.principal=a":             "GSSAPI,a,/k,",
		"sasl.mechanisms=gssapi":                                         "GSSAPI,,,",
		"sasl.kerberos.service.name=kafka\nsasl.username=shop":           "shop,,,",
	} {
		p := parsed(t, text)
		o := p.kerberosOptions()
		if got := strings.Join([]string{p.Login(), o.Principal, o.Keytab, o.Cache}, ","); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestUnusableLoginsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		krb5Module + "useKeyTab=true;":                              "no keyTab",
		krb5Module + "serviceName=a;\nsasl.kerberos.service.name=b": `is "b", but`,
		"sasl.kerberos.keytab=" + t.TempDir() + "/gone":             "gone: no such file",
		"sasl.mechanism=GSSAPI\nsasl.kerberos.kinit.cmd=kinit":      "is not run",
		iamModule + ";": "needs TLS",
		iamModule + "awsProfileName=a awsRoleArn=b awsRolArn=c;": "ignored: awsRolArn, awsRoleArn",
	} {
		p := parsed(t, text)
		_, err := p.Options(t.Context(), Protocol{SASL: true})
		if got := fmt.Sprint(err, p.LoginWarning()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestHTTPGetsOnlyThePasswordBesideKerberosOrIAM(t *testing.T) {
	for text, want := range map[string]string{
		krb5Module + ";": "",
		iamModule + ";":  "",
		"sasl.mechanism=GSSAPI\nsasl.username=a\nsasl.password=b": "Basic YTpi",
	} {
		_, authorize, err := parsed(t, text).HTTP(t.Context(), Protocol{SASL: true})
		if err != nil {
			t.Fatal(err)
		}
		request := &http.Request{Header: http.Header{}}
		err = authorize(request)
		if got := request.Header.Get("Authorization"); got != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", text, got, err, want)
		}
	}
}

func TestAUserForHTTPKeepsTheKerberosLogin(t *testing.T) {
	for _, text := range []string{Keytab + "=/k\nsasl.password=old", krb5Module + `keyTab="/k";`} {
		p := parsed(t, text)
		p.ClearFor("sasl.username", "shop")
		p["sasl.username"] = "shop"
		if p.Login() != "GSSAPI" || p.kerberosOptions().Keytab != "/k" || p["sasl.password"] != "" {
			t.Errorf("%s: got %v", text, p)
		}
	}
}
