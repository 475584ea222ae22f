package clientconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/text/unicode/norm"

	"github.com/korvet-io/korvet/internal/cli/mskiam"
	"github.com/korvet-io/korvet/internal/config/secretfile"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/security"
)

// TokenEndpoint is the property that names an OAuth provider, or with "file:" a file that holds a token.
const TokenEndpoint = "sasl.oauthbearer.token.endpoint.url"

const tokenTimeout = 10 * time.Second

// CredentialsError means that a broker was reached, but the client could not get what it logs in with.
type CredentialsError struct{ error }

// external is a mechanism whose credentials come from another service. It returns its errors as CredentialsError.
type external struct{ sasl.Mechanism }

func (m external) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	session, message, err := m.Mechanism.Authenticate(ctx, address)
	if err != nil {
		return nil, nil, CredentialsError{err}
	}
	return session, message, nil
}

func (p Properties) mechanism(ctx context.Context) (sasl.Mechanism, error) {
	if p.usesOAuth() {
		login, err := p.oauthLogin(ctx)
		return oauth.Oauth(login), err
	}
	user, password := p.credentials()
	var mechanism sasl.Mechanism
	switch name := p.mechanismName(); name {
	case "", "SCRAM-SHA-256":
		mechanism = scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		mechanism = scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	case "PLAIN":
		mechanism = plain.Auth{User: user, Pass: password}.AsMechanism()
	case security.GSSAPIMechanism:
		kerberos, err := p.kerberosMechanism()
		return external{kerberos}, err
	case mskiam.Name:
		options, _ := p.iamOptions()
		return external{mskiam.Mechanism(options)}, nil
	default:
		return nil, fmt.Errorf("the SASL mechanism is %q: want SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, OAUTHBEARER, "+
			"GSSAPI or AWS_MSK_IAM", name)
	}
	if user == "" || password == "" {
		return nil, fmt.Errorf("%s needs a user name and a password", mechanism.Name())
	}
	return mechanism, nil
}

// mechanismName returns the mechanism that the properties name or imply, or "".
func (p Properties) mechanismName() string {
	name := strings.ToUpper(cmp.Or(p["sasl.mechanism"], p["sasl.mechanisms"]))
	switch {
	case name != "" && name != "OAUTHBEARER":
		return name
	case p[TokenEndpoint] != "":
		return "OAUTHBEARER"
	case p.namesIAMClass(): // MSK takes the same identity by either mechanism.
		return mskiam.Name
	case name == "" && p.impliesKerberos():
		return security.GSSAPIMechanism
	}
	return name
}

func (p Properties) usesOAuth() bool { return p.mechanismName() == "OAUTHBEARER" }

// onlyForKafka reports whether the login is of a kind that no HTTP port takes.
func (p Properties) onlyForKafka() bool {
	name := p.mechanismName()
	return name == security.GSSAPIMechanism || name == mskiam.Name
}

// loginModule returns the class in sasl.jaas.config.
func (p Properties) loginModule() string {
	if words := strings.Fields(p["sasl.jaas.config"]); len(words) > 0 {
		return words[0]
	}
	return ""
}

// LoginWarning names the parts of a login that have no effect, or returns "".
func (p Properties) LoginWarning() string {
	_, ignored := p.iamOptions()
	ownKinit := p["sasl.kerberos.kinit.cmd"] != "" && p.kerberosOptions().Keytab == ""
	switch name := p.mechanismName(); {
	case name == mskiam.Name && len(ignored) > 0:
		return "these options of sasl.jaas.config are ignored: " + strings.Join(ignored, ", ")
	case name == security.GSSAPIMechanism && ownKinit:
		return "sasl.kerberos.kinit.cmd is not run: keep the ticket cache current, or set " + Keytab
	}
	return ""
}

func (p Properties) credentials() (user, password string) {
	jaas := jaasOptions(p["sasl.jaas.config"])
	return cmp.Or(p["sasl.username"], jaas["username"]), cmp.Or(p["sasl.password"], jaas["password"])
}

// Login returns the name of the SASL user, or that of a mechanism without passwords.
func (p Properties) Login() string {
	if p.usesOAuth() || p.onlyForKafka() {
		return p.mechanismName()
	}
	user, _ := p.credentials()
	return user
}

// ClearFor removes the parts of a login that do not go with a new user name or token: another user's password, or the
// other kind of login.
func (p Properties) ClearFor(name, value string) {
	token := name == TokenEndpoint
	user, _ := p.credentials()
	sameUser := value == user && !p.usesOAuth()
	if !token && (name != "sasl.username" || sameUser) {
		return
	}

	if !token && p.onlyForKafka() { // The user is for the HTTP port, beside that login.
		p["sasl.mechanism"] = p.mechanismName()
		delete(p, "sasl.password")
		return
	}

	keepMechanism := token == p.usesOAuth() && !p.onlyForKafka()
	maps.DeleteFunc(p, func(name, _ string) bool {
		return strings.HasPrefix(name, "sasl.") && !(keepMechanism && strings.HasPrefix(name, "sasl.mechanism"))
	})
}

// LoginHint names a possible cause of a failed login that is hard to see in a file or a flag, or returns "".
func (p Properties) LoginHint() string {
	if p.onlyForKafka() {
		return ""
	}

	user, password := p.credentials()
	if warning := units.NameWarning(user); warning != "" {
		return "the user name " + warning
	}
	if warning := PasswordWarning(password); warning != "" {
		return "the password " + warning
	}
	return ""
}

// PasswordWarning describes what an editor or a shell has probably added to a password, or returns "".
func PasswordWarning(password string) string {
	first, _ := utf8.DecodeRuneInString(password)
	last, _ := utf8.DecodeLastRuneInString(password)
	switch {
	case !utf8.ValidString(password):
		return "is not in UTF-8, which Kafka clients use"
	case units.Trim(password) != password:
		return units.PaddingWarning(password)
	case strings.ContainsAny(password, "\r\n"):
		return "has several lines"
	case strings.ContainsRune(`"'“‘`, first) && strings.ContainsRune(`"'”’`, last):
		return "is in quotation marks, which count as part of it"
	case strings.ContainsAny(password, "\u00a0\u202f"):
		return "has a non-breaking space"
	case !norm.NFC.IsNormalString(password):
		return "has an accent as a separate character (Unicode NFD), unlike what a keyboard types"
	}
	return ""
}

// oauthLogin obtains a token for every login, so that a long command survives the expiry of the first.
func (p Properties) oauthLogin(ctx context.Context) (func(context.Context) (oauth.Auth, error), error) {
	jaas := jaasOptions(p["sasl.jaas.config"])
	if p[TokenEndpoint] == "" {
		return nil, errors.New("OAUTHBEARER needs a token file or " + TokenEndpoint)
	}
	const java, librdkafka = "sasl.oauthbearer.client.credentials.", "sasl.oauthbearer."
	provider := clientcredentials.Config{
		TokenURL:     p[TokenEndpoint],
		ClientID:     cmp.Or(p[java+"client.id"], p[librdkafka+"client.id"], jaas["clientId"]),
		ClientSecret: cmp.Or(p[java+"client.secret"], p[librdkafka+"client.secret"], jaas["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(p["sasl.oauthbearer.scope"], jaas["scope"])),
	}
	tokens := provider.TokenSource(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Timeout: tokenTimeout}))
	extensions := map[string]string{}
	for name, value := range jaas {
		if name, ok := strings.CutPrefix(name, "extension_"); ok {
			extensions[name] = value
		}
	}
	return func(context.Context) (oauth.Auth, error) {
		if path, ok := strings.CutPrefix(provider.TokenURL, "file:"); ok {
			token, err := secretfile.ReadText(path)
			return oauth.Auth{Token: units.Trim(token), Extensions: extensions}, err
		}
		token, err := tokens.Token()
		if err != nil {
			return oauth.Auth{}, err
		}
		return oauth.Auth{Token: token.AccessToken, Extensions: extensions}, nil
	}, nil
}

var (
	jaasOption = regexp.MustCompile(`([\w.-]+)[\s\pZ]*=[\s\pZ]*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s;"']+))`)
	jaasEscape = regexp.MustCompile(`\\(.)`)
)

// jaasOptions returns the name="value" options of a JAAS login module entry.
func jaasOptions(entry string) map[string]string {
	options := map[string]string{}
	for _, m := range jaasOption.FindAllStringSubmatch(entry, -1) {
		options[m[1]] = jaasEscape.ReplaceAllString(m[2]+m[3], "$1") + m[4]
	}
	return options
}
