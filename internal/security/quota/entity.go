// Package quota stores client quotas and computes how long a client that exceeds one is throttled (KIP-13, KIP-124).
package quota

import (
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Kind is a quota under Kafka's name. Each applies per broker.
type Kind string

const (
	Produce Kind = "producer_byte_rate"
	Fetch   Kind = "consumer_byte_rate"
	Request Kind = "request_percentage" // of one thread's time
)

const maxNameBytes = 1024

// ErrInvalid is an entity or value that cannot be stored.
var ErrInvalid = errors.New("invalid quota")

// Known reports whether k is enforced.
func (k Kind) Known() bool { return slices.Contains([]Kind{Produce, Fetch, Request}, k) }

// Validate returns ErrInvalid unless value is a possible limit.
func (k Kind) Validate(value float64) error {
	switch {
	case !(value > 0 && value <= math.MaxInt64):
		return fmt.Errorf("%w: %s must be greater than 0 and fit in 64 bits", ErrInvalid, k)
	case k != Request && value != math.Trunc(value):
		return fmt.Errorf("%w: %s cannot be a fractional value", ErrInvalid, k)
	}
	return nil
}

// Selector is the user or client id of an entity. The zero value means that the entity has no such part.
type Selector struct {
	Name    string
	Default bool // each name that has no quota of its own
}

// Present reports whether the entity has this part.
func (s Selector) Present() bool { return s != Selector{} }

// Entity is whom a quota is for.
type Entity struct{ User, Client Selector }

// Validate returns ErrInvalid unless e can be stored.
func (e Entity) Validate() error {
	if e == (Entity{}) || len(e.User.Name)+len(e.Client.Name) > maxNameBytes {
		return fmt.Errorf("%w: an entity needs a user or client id, with at most %d bytes together", ErrInvalid, maxNameBytes)
	}
	return nil
}

// key identifies one limit.
type key struct {
	Entity
	kind Kind
}

type limits map[key]float64

// resolve finds a client's most specific limit, in Kafka's order: the user, the default user and no user, each with the
// client id, the default client id and no client id.
func (l limits) resolve(c Client, kind Kind) (Entity, float64, bool) {
	clients := []Selector{{Name: c.ID}, {Default: true}, {}}
	if c.ID == "" {
		clients = clients[1:]
	}
	for _, user := range []Selector{{Name: c.User}, {Default: true}, {}} {
		for _, client := range clients {
			if limit, ok := l[key{Entity{user, client}, kind}]; ok {
				return Entity{user, client}, limit, true
			}
		}
	}
	return Entity{}, 0, false
}

// defaultName cannot be an escaped name.
const defaultName = "<default>"

// field is the limit's field in Redis: kind/user/client id.
func (k key) field() string { return string(k.kind) + "/" + k.User.escape() + "/" + k.Client.escape() }

func (s Selector) escape() string {
	if s.Default {
		return defaultName
	}
	return url.PathEscape(s.Name)
}

func parseField(field string) (key, bool) {
	parts := strings.Split(field, "/")
	if len(parts) != 3 {
		return key{}, false
	}
	k := key{Entity{parseSelector(parts[1]), parseSelector(parts[2])}, Kind(parts[0])}
	return k, k.kind.Known() && k.Validate() == nil && k.field() == field
}

func parseSelector(text string) Selector {
	if text == defaultName {
		return Selector{Default: true}
	}
	name, _ := url.PathUnescape(text) // after a failure the field does not encode to itself
	return Selector{Name: name}
}

// decodeLimits skips fields that it cannot read, such as quotas of a newer version.
func decodeLimits(fields map[string]string) (limits, error) {
	l := make(limits, len(fields))
	for field, text := range fields {
		k, ok := parseField(field)
		if value, err := strconv.ParseFloat(text, 64); ok && err == nil && k.kind.Validate(value) == nil {
			l[k] = value
		}
	}
	return l, nil
}
