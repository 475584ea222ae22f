// Package settings has the settings of a PostgreSQL session, which SET changes and SHOW prints.
package settings

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// maxValueBytes bounds the value of a setting.
const maxValueBytes = 1024

// Settings is immutable, so a transaction can go back to an earlier copy. The zero value has the defaults.
type Settings struct {
	// Each map has values by names in lower case, and takes precedence over those before it.
	initial map[string]string // from the connection's start; RESET returns to them
	session map[string]string
	local   map[string]string // until the transaction ends
}

// For returns the defaults of a user's session.
func For(user string) Settings {
	return Settings{initial: map[string]string{"session_authorization": user}}
}

// Get returns a setting's name as PostgreSQL spells it, and its value.
func (s Settings) Get(name string) (spelled, value string, _ *sqlstate.Error) {
	known, err := find(name)
	if err != nil {
		return "", "", err
	}
	return known.name, s.valueOf(known), nil
}

func (s Settings) valueOf(known *setting) string {
	name := strings.ToLower(known.name)
	for _, values := range []map[string]string{s.local, s.session, s.initial} {
		if value, ok := values[name]; ok {
			return value
		}
	}

	if name == readOnly {
		return s.value(defaultReadOnly)
	}
	return known.value
}

func (s Settings) value(name string) string {
	_, value, _ := s.Get(name)
	return value
}

// All returns every value, by the setting's name in lower case.
func (s Settings) All() map[string]string {
	all := map[string]string{}
	for i := range table {
		all[strings.ToLower(table[i].name)] = s.valueOf(&table[i])
	}
	return all
}

// Reported returns the names and values of the settings that clients are told about, if they differ from those that
// were reported before. before may be nil.
func (s Settings) Reported(before *Settings) (changed [][2]string) {
	for i := range table {
		known := &table[i]
		if known.isReported && (before == nil || before.valueOf(known) != s.valueOf(known)) {
			changed = append(changed, [2]string{known.name, s.valueOf(known)})
		}
	}
	return changed
}

// Set returns the settings with a new value, or with the initial one if there are no values. It may also return a
// warning that the value has no effect.
func (s Settings) Set(name string, values []string, isLocal bool) (_ Settings, warning, err *sqlstate.Error) {
	known, err := find(name)
	if err != nil {
		return s, nil, err
	}

	value := Settings{initial: s.initial}.valueOf(known)
	if len(values) > 0 {
		value, warning, err = known.read(strings.Join(values, ", "), s.valueOf(known))
	}
	if err != nil {
		return s, nil, err
	}

	name = strings.ToLower(name)
	if isLocal || name == readOnly {
		s.local = with(s.local, name, value)
		return s, warning, nil
	}
	s.session = with(s.session, name, value)
	s.local = maps.Clone(s.local)
	delete(s.local, name)
	return s, warning, nil
}

func with(values map[string]string, name, value string) map[string]string {
	changed := map[string]string{}
	maps.Copy(changed, values)
	changed[name] = strings.Clone(value) // It must not keep the whole statement in memory.
	return changed
}

// Bytes returns about how much memory a copy keeps, beyond the initial values.
func (s Settings) Bytes() (bytes int) {
	const entryBytes = 64
	for _, values := range []map[string]string{s.session, s.local} {
		for name, value := range values {
			bytes += entryBytes + len(name) + len(value)
		}
	}
	return bytes
}

// AsInitial makes the present values those that RESET returns to.
func (s Settings) AsInitial() Settings {
	initial := maps.Clone(s.initial)
	maps.Copy(initial, s.session)
	return Settings{initial: initial}
}

// ResetAll returns the initial settings.
func (s Settings) ResetAll() Settings { return Settings{initial: s.initial} }

// Committed returns the settings that outlast their transaction.
func (s Settings) Committed() Settings { return Settings{initial: s.initial, session: s.session} }

// Schema returns the schema of the tables that a query names without one.
func (s Settings) Schema() string { return schemasIn(s.value("search_path"))[0] }

// Zone returns the time zone, whose name is from the IANA's list.
func (s Settings) Zone() *time.Location { return findZone(s.value("timezone")) }

// Encoding returns the client's.
func (s Settings) Encoding() *charset.Encoding { return charset.Find(s.value("client_encoding")) }

// IntervalStyle returns the name of the style in which intervals are printed, in lower case.
func (s Settings) IntervalStyle() string { return s.value("intervalstyle") }

// StatementTimeout returns 0 if there is none.
func (s Settings) StatementTimeout() time.Duration {
	timeout, _ := parseDuration(s.value("statement_timeout"))
	return timeout
}

// ShowsWarnings reports whether the client wants warnings.
func (s Settings) ShowsWarnings() bool {
	return !strings.EqualFold(s.value("client_min_messages"), "error")
}

// ShowsNotices reports whether the client wants notices.
func (s Settings) ShowsNotices() bool {
	return s.ShowsWarnings() && !strings.EqualFold(s.value("client_min_messages"), "warning")
}

// IsReadOnly reports whether the transaction must not change views.
func (s Settings) IsReadOnly() bool { return s.value(readOnly) == "on" }

func find(name string) (*setting, *sqlstate.Error) {
	i := slices.IndexFunc(table, func(s setting) bool { return strings.EqualFold(s.name, name) })
	if i < 0 {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter %s", quote(name)).
			WithHint("SHOW ALL lists those that korvet has.")
	}
	return &table[i], nil
}

func quote(text string) string { return strconv.Quote(text[:min(len(text), 100)]) }
