package registry

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// The usual paths are tested through the REST API, in internal/web/schemaapi. The tests of this package cover the rules
// that those do not reach.

// admin may do everything.
var admin acl.Access

var discard = slog.New(slog.DiscardHandler)

// rig is a registry on a Redis of its own.
type rig struct {
	*Registry
	t     *testing.T
	ctx   context.Context
	redis rueidis.Client

	archive *schemastore.Archive // of the next restart; may be nil
}

func start(t *testing.T) *rig {
	t.Parallel()
	r := &rig{t: t, ctx: t.Context(), redis: redistest.Start(t).Client()}
	r.restart()
	return r
}

// restart replaces the registry with one that has nothing in memory.
func (r *rig) restart() {
	store := schemastore.New(r.redis, schemastore.Options{
		Namespace: "korvet", Timeout: time.Minute, Archive: r.archive, Log: discard,
	})
	r.Registry = New(store, Options{
		DefaultLevel: levelBackward,
	})
}

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) view(access acl.Access) *View {
	r.t.Helper()
	v, err := r.View(r.ctx, access)
	r.check(err)
	return v
}

// add registers a schema that must be accepted.
func (r *rig) add(req Registration) Registered {
	r.t.Helper()
	done, err := r.Register(r.ctx, admin, req)
	r.check(err)
	return done
}

// arrange changes the stored state directly, to what requests could reach only slowly or not at all.
func (r *rig) arrange(change func(schemastore.Change)) {
	r.t.Helper()
	c := schemastore.Change{}
	change(c)
	r.check(r.store.Commit(r.ctx, r.view(admin).state, c))
}

// userWith returns the access of a user who may do the actions on one topic's subjects, and nothing else.
func (r *rig) userWith(topic string, actions ...Action) acl.Access {
	r.t.Helper()
	authorizer := acl.New(r.redis, acl.Options{
		Hash:   metadata.HashOptions{Key: "korvet:acls", Timeout: time.Minute, Log: discard},
		MaxAge: func() time.Duration { return time.Hour },
		Denied: func(string, string) {},
	})
	var bindings []acl.Binding
	for _, action := range actions {
		bindings = append(bindings, acl.Binding{
			Pattern:   acl.Pattern{Resource: acl.Topic, Type: acl.Literal, Name: topic},
			Principal: "User:" + topic, Host: "*", Operation: acl.Operation(action), Permission: acl.Allow,
		})
	}
	r.check(authorizer.Create(r.ctx, bindings))

	caller := security.Caller{Principal: security.User(topic), Address: netip.IPv6Loopback()}
	access, err := authorizer.Access(r.ctx, caller)
	r.check(err)
	return access
}

func (r *rig) expectCode(what string, err error, want Code) {
	r.t.Helper()
	if refusal, ok := errors.AsType[*Error](err); !ok || refusal.Code != want {
		r.t.Errorf("%s: got %#v, want the code %d", what, err, want)
	}
}

func (r *rig) expectDenied(what string, err error) {
	r.t.Helper()
	if _, denied := errors.AsType[*acl.DeniedError](err); !denied {
		r.t.Errorf("%s: got %v, want a denial", what, err)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func avro(subject, text string, references ...schema.Reference) Registration {
	return Registration{
		Subject: subject, Definition: schema.Definition{Format: schema.Avro, Text: text, References: references},
	}
}

func protobuf(subject, text string, references ...schema.Reference) Registration {
	req := avro(subject, `syntax = "proto3"; `+text, references...)
	req.Format = schema.Protobuf
	return req
}

// record returns an Avro record with fields of the given types.
func record(name string, types ...string) string {
	fields := ""
	for i, fieldType := range types {
		if i > 0 {
			fields += ","
		}
		fields += `{"name":"` + string(rune('a'+i)) + `","type":"` + fieldType + `"}`
	}
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

func withID(req Registration, id, version int32) Registration {
	req.ID = id
	req.Version = version
	return req
}

func withProperty(req Registration, key, value string) Registration {
	req.Contract.Metadata = &schema.Metadata{Properties: map[string]string{key: value}}
	return req
}

func firstOf(subject, name string) schema.Reference {
	return schema.Reference{Name: name, Subject: subject, Version: 1}
}
