package config

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/location"
)

// Listener is one Kafka port.
type Listener struct {
	Name           string // empty for the default listener
	Group          string // prefix of its settings, for messages
	Host           string
	Port           int
	AdvertisedHost string
	AdvertisedPort int // 0 uses the listening port
	TLS            TLS
	SASL           SASL
}

const listenersName = brokerGroup + "listeners"

var (
	listenerSetting = regexp.MustCompile(`^korvet\.broker\.listeners\[(0|[1-9]\d?)\]\.(.+)$`)
	listenerEnv     = regexp.MustCompile(`^KORVET_BROKER_LISTENERS_(\d+)_(.+)$`)
	listenerName    = regexp.MustCompile(`^[a-z0-9_-]{1,64}$`)
)

// listenerFields are the settings of an additional listener. All but the name are parsed like those of korvet.broker.
var listenerFields = []string{
	"name", "host", "port", "advertised-host", "advertised-port", "tls", "cert-file", "key-file", "key-password",
	"key-password" + fileSuffix,
	"trust-cert-file", "client-auth-required", "sasl.enabled", "sasl.mechanisms",
}

// Listeners returns the default listener and then the additional ones.
func (b *Broker) Listeners() []Listener {
	return append([]Listener{b.listener("", brokerGroup)}, b.ExtraListeners...)
}

func (b *Broker) listener(name, group string) Listener {
	return Listener{
		Name: name, Group: group, Host: b.Host, Port: b.Port, TLS: b.TLS, SASL: b.SASL,
		AdvertisedHost: cmp.Or(b.AdvertisedHost, defaultAdvertisedHost(b.Host)), AdvertisedPort: b.AdvertisedPort,
	}
}

func defaultAdvertisedHost(host string) string {
	if location.IsWildcard(host) {
		return "localhost"
	}
	return host
}

// listenerSettingOf returns the listener setting that an environment variable names, or "".
func listenerSettingOf(variable string) string {
	if m := listenerEnv.FindStringSubmatch(variable); m != nil {
		for _, field := range listenerFields {
			if envName(field) == m[2] {
				return fmt.Sprintf("%s[%s].%s", listenersName, m[1], field)
			}
		}
	}
	return ""
}

// rowOf returns the table row of a setting, including the settings of additional listeners, or nil.
func rowOf(name string) *setting {
	if m := listenerSetting.FindStringSubmatch(name); m != nil && slices.Contains(listenerFields, m[2]) {
		name = brokerGroup + m[2]
	}
	return find(name)
}

// addListeners reads korvet.broker.listeners[n].*. A later entry wins.
func (c *Config) addListeners(entries []entry, values *Values) (problems Problems) {
	var byIndex [][]entry
	for _, e := range entries {
		n, _ := strconv.Atoi(listenerSetting.FindStringSubmatch(e.name)[1])
		for len(byIndex) <= n {
			byIndex = append(byIndex, nil)
		}
		byIndex[n] = append(byIndex[n], e)
	}
	for n, entries := range byIndex {
		l, wrong := c.readListener(fmt.Sprintf("%s[%d].", listenersName, n), entries, values)
		problems = append(problems, wrong...)
		if len(wrong) == 0 {
			c.Broker.ExtraListeners = append(c.Broker.ExtraListeners, l)
		}
	}
	return problems
}

// readListener starts from the default listener, so that an omitted setting never weakens security.
func (c *Config) readListener(group string, entries []entry, values *Values) (_ Listener, problems Problems) {
	own, name := Config{Broker: c.Broker}, ""
	own.Broker.AdvertisedPort = 0
	for _, e := range entries {
		field, row := strings.TrimPrefix(e.name, group), rowOf(e.name)
		switch {
		case field == "name":
			name = strings.ToLower(strings.TrimSpace(e.text))
			values.put(Value{Name: e.name, Text: name, Origin: e.origin})
		case row == nil:
			e.text = mask // it may be a misspelt secret
			problems = append(problems, e.problem(unknown(field, listenerFields)))
		default:
			text := row.normalize(e.text)
			if message := row.problemWith(text); message != "" {
				problems = append(problems, e.problem(message))
			}
			_ = assign(row.field(&own), text) // reported above
			values.put(Value{Name: e.name, Text: row.text(text), Origin: e.origin})
		}
	}
	for _, field := range []string{"name", "port"} {
		if _, set := values.lookup(group + field); !set {
			problems = append(problems,
				Problem{Name: group + field, Message: "is missing: each listener needs one, and numbers have no gaps"})
		}
	}
	return own.Broker.listener(name, group), problems
}

func (c *Config) validateListeners(add problemFunc) {
	names := map[string]bool{"default": true, "http": true} // these label logs and metrics
	all := c.Broker.Listeners()
	for i, l := range c.Broker.ExtraListeners {
		add(!listenerName.MatchString(l.Name) || names[l.Name], l.Group+"name", l.Name,
			"must be a unique name of letters, digits, - and _, other than default and http")
		names[l.Name] = true
		taken := slices.ContainsFunc(all[:i+1], func(other Listener) bool {
			return other.Port == l.Port && other.Host == l.Host
		})
		add(l.Port != 0 && (taken || l.Port == c.HTTP.Port), l.Group+"port", l.Port, "is used by another listener")
	}
}

// IsLoopback reports whether a host name or IP address always means the caller's own machine.
func IsLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
}
