package clientconfig

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/korvet-io/korvet/internal/util/shellword"
)

// Application is what an application needs to connect to a cluster.
type Application struct {
	User, Password string
	Brokers        []string
	TLS            bool
	Mechanism      string
	Authority      string    // a PEM file; empty for the system's authorities
	Postgres       *Postgres // nil if the port is off
}

// Postgres is where the brokers take SQL.
type Postgres struct {
	Hosts    []string
	Port     int
	Database string
	TLS      bool
}

// PasswordMechanism returns the mechanism of the properties if it takes a password, and otherwise the brokers' default.
func (p Properties) PasswordMechanism() string {
	if name := p.mechanismName(); name == "PLAIN" || strings.HasPrefix(name, "SCRAM-") {
		return name
	}
	return "SCRAM-SHA-256"
}

// AuthorityFile returns the absolute path of the PEM file that the properties trust, or "". It reports whether that
// describes their trust, which may also be in a key store or in the properties themselves.
func (p Properties) AuthorityFile() (path string, complete bool) {
	path = p["ssl.ca.location"]
	if path == "" && strings.EqualFold(p["ssl.truststore.type"], "PEM") {
		path = p["ssl.truststore.location"]
	}
	if path == "" {
		return "", p["ssl.truststore.location"]+p["ssl.ca.pem"]+p["ssl.truststore.certificates"] == ""
	}

	absolute, err := filepath.Abs(path)
	return absolute, err == nil
}

func (a Application) common() []string {
	return []string{
		"bootstrap.servers=" + strings.Join(a.Brokers, ","),
		"security.protocol=" + Protocol{TLS: a.TLS, SASL: true}.String(),
		"sasl.mechanism=" + a.Mechanism,
	}
}

// Java returns a properties file for Kafka's own client and tools.
func (a Application) Java() string {
	module := "org.apache.kafka.common.security.scram.ScramLoginModule"
	if a.Mechanism == "PLAIN" {
		module = "org.apache.kafka.common.security.plain.PlainLoginModule"
	}

	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	lines := append(a.common(),
		fmt.Sprintf(`sasl.jaas.config=%s required username="%s" password="%s";`, module, quote(a.User), quote(a.Password)))
	if a.Authority != "" {
		lines = append(lines, "ssl.truststore.type=PEM", "ssl.truststore.location="+a.Authority)
	}
	return escapeForJava(strings.Join(lines, "\n") + "\n")
}

// escapeForJava escapes what java.util.Properties would misread. It reads files as Latin-1.
func escapeForJava(text string) string {
	var escaped strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit == '\\':
			escaped.WriteString(`\\`)
		case unit > '~':
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		default:
			escaped.WriteByte(byte(unit))
		}
	}
	return escaped.String()
}

// Librdkafka returns a properties file for kcat and the clients that are built on librdkafka.
func (a Application) Librdkafka() string {
	lines := append(a.common(), "sasl.username="+a.User, "sasl.password="+a.Password)
	if a.Authority != "" {
		lines = append(lines, "ssl.ca.location="+a.Authority)
	}

	// Unlike in Java, a retry could otherwise duplicate or reorder records.
	lines = append(lines, "enable.idempotence=true")

	// Java and korvet's own producers place keys by murmur2, and librdkafka by CRC32 unless it is told otherwise.
	lines = append(lines, "partitioner=murmur2_random")
	return strings.Join(lines, "\n") + "\n"
}

// Psql returns the variables for psql and other programs that are built on libpq, as a shell script. It is empty if the
// port is off.
func (a Application) Psql() string {
	p := a.Postgres
	if p == nil {
		return ""
	}

	var script strings.Builder
	export := func(name, value string) { fmt.Fprintf(&script, "export %s=%s\n", name, shellword.Quote(value)) }
	export("PGHOST", strings.Join(p.Hosts, ","))
	export("PGPORT", strconv.Itoa(p.Port))
	export("PGDATABASE", p.Database)
	export("PGUSER", a.User)
	export("PGPASSWORD", a.Password)
	if !p.TLS {
		return script.String()
	}

	export("PGSSLMODE", "verify-full")
	if a.Authority == "" {
		export("PGSSLROOTCERT", "system") // since libpq 16
	} else {
		export("PGSSLROOTCERT", a.Authority)
	}
	return script.String()
}
