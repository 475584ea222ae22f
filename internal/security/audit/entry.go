// Package audit records who changed what, and who was refused. See docs/reference/audit.md and docs/adr/audit.md.
//
// An entry must never hold a secret or a record. Its fields therefore take names, numbers and error codes, but no error
// messages, which can quote the request.
package audit

import (
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/config/redact"
	"github.com/korvet-io/korvet/internal/security"
)

// Kind says what an entry is about.
type Kind string

// The kinds.
const (
	Change  Kind = "change"  // through a port, or by the broker itself
	Command Kind = "command" // a change by a command that writes to Redis or the store itself
	Refusal Kind = "refusal"
	Login   Kind = "login" // a failed one
	Query   Kind = "query"
	Gap     Kind = "gap" // stands for entries that were omitted
)

// Outcome says how an action ended.
type Outcome string

// The outcomes.
const (
	OK      Outcome = "ok"
	Failed  Outcome = "failed" // After a timeout or an outage, the change may have been made nevertheless.
	Denied  Outcome = "denied"
	Started Outcome = "started" // A later entry has the result, unless the process is killed.
)

// BrokerUser is the user of the changes that a broker makes by itself. Their entries have no address.
const BrokerUser = "(broker)"

// Entry is one line of the audit log.
type Entry struct {
	Time time.Time `json:"time"` // Log.Record sets it if it is zero
	Kind Kind      `json:"audit"`
	// ID is set for an entry that can be logged more than once.
	ID      string `json:"id,omitempty"`
	User    string `json:"user,omitempty"`
	Address string `json:"address,omitempty"`
	Route   string `json:"route,omitempty"`

	Action     string            `json:"action,omitempty"`      // such as create, alter or delete
	ObjectType string            `json:"object_type,omitempty"` // such as topic
	Object     string            `json:"object,omitempty"`
	Outcome    Outcome           `json:"outcome,omitempty"`
	Reason     string            `json:"reason,omitempty"` // an error code, or a text of korvet's own
	Details    map[string]string `json:"details,omitempty"`
	// Tables are those that a query has loaded. They are never cut off, so that a query cannot hide one among others.
	Tables []string `json:"tables,omitempty"`
}

// By begins an entry about a caller. route applies unless the caller came by a route of its own.
func By(c security.Caller, route string) Entry {
	if c.IsRefresher {
		return ByBroker(cmp.Or(c.Route, route))
	}

	e := Entry{User: c.Principal.Name(), Route: cmp.Or(c.Route, route)}
	if c.Address.IsValid() {
		e.Address = c.Address.String()
	}
	return e
}

// ByBroker begins an entry about something that the broker does by itself. cause is usually a setting's name.
func ByBroker(cause string) Entry { return Entry{User: BrokerUser, Route: cause} }

// Changed returns the entry as a successful change of an object.
func (e Entry) Changed(action, objectType, object string) Entry {
	e.Kind = Change
	e.Action = action
	e.ObjectType = objectType
	e.Object = object
	e.Outcome = OK
	return e
}

// Refused returns the entry as a refusal.
func (e Entry) Refused(reason string) Entry {
	e.Kind = Refusal
	e.Outcome = Denied
	e.Reason = reason
	return e
}

// FailedWith returns the entry with the outcome Failed.
func (e Entry) FailedWith(code string) Entry {
	e.Outcome = Failed
	e.Reason = code
	return e
}

// With returns a copy of the entry with a further detail. An empty value adds none.
func (e Entry) With(name, value string) Entry {
	if value == "" {
		return e
	}
	return e.WithAll(map[string]string{name: value})
}

// WithAll returns a copy of the entry with further details, such as settings. The value of one whose name suggests a
// secret is masked when the entry is written.
func (e Entry) WithAll(details map[string]string) Entry {
	all := make(map[string]string, len(e.Details)+len(details))
	maps.Copy(all, e.Details)
	maps.Copy(all, details)
	e.Details = all
	return e
}

// The limits of an entry, in bytes.
const (
	maxName        = 1024
	maxDetail      = 8 << 10
	maxAllDetails  = 16 << 10
	cutMark        = "..."
	omittedDetails = "details_omitted"
)

// cleaned returns a copy with bounded texts and masked secrets.
func (e Entry) cleaned() Entry {
	for _, text := range []*string{&e.ID, &e.User, &e.Address, &e.Route, &e.Action, &e.ObjectType, &e.Object, &e.Reason} {
		*text = clean(*text, maxName)
	}

	details := make(map[string]string, len(e.Details))
	size := 0
	for _, name := range slices.Sorted(maps.Keys(e.Details)) {
		value := redact.Mask
		if !redact.IsSecretName(name) {
			value = clean(e.Details[name], maxDetail)
		}
		name = clean(name, maxName)

		size += len(name) + len(value)
		if size > maxAllDetails {
			details[omittedDetails] = "true"
			break
		}
		details[name] = value
	}
	e.Details = details
	return e
}

// clean masks before it cuts, because a URI that is cut inside its password would not be recognized.
func clean(text string, limit int) string {
	text = redact.Text(text)
	if len(text) > limit {
		text = text[:limit] + cutMark
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// record returns the entry for the main log, with the same names as in JSON.
func (e Entry) record() slog.Record {
	r := slog.NewRecord(e.Time, slog.LevelInfo, "audit", 0)
	for _, field := range [][2]string{
		{"audit", string(e.Kind)}, {"id", e.ID}, {"user", e.User}, {"address", e.Address}, {"route", e.Route},
		{"action", e.Action}, {"object_type", e.ObjectType}, {"object", e.Object}, {"outcome", string(e.Outcome)},
		{"reason", e.Reason},
	} {
		if field[1] != "" {
			r.AddAttrs(slog.String(field[0], field[1]))
		}
	}

	if len(e.Tables) > 0 {
		r.AddAttrs(slog.String("tables", strings.Join(e.Tables, ",")))
	}

	var details []slog.Attr
	for _, name := range slices.Sorted(maps.Keys(e.Details)) {
		details = append(details, slog.String(name, e.Details[name]))
	}
	r.AddAttrs(slog.GroupAttrs("details", details...))
	return r
}
