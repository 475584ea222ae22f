package acl

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/audit/audittest"
)

var alice = security.Caller{Principal: security.User("alice"), Address: netip.MustParseAddr("10.1.2.3")}

func testOptions() Options {
	return Options{
		Hash:   metadata.HashOptions{Key: "acls", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)},
		MaxAge: func() time.Duration { return 0 }, Denied: func(string, string) {},
	}
}

// accessOf returns alice's access under ACLs that are written as in Redis, with spaces for tabs.
func accessOf(t testing.TB, opt Options, acls ...string) Access {
	t.Helper()
	fields := map[string]string{}
	for _, acl := range acls {
		fields[strings.ReplaceAll(acl, " ", separator)] = "1"
	}
	s, err := decodeSet(fields)
	if err != nil {
		t.Fatal(err)
	}
	return Access{New(nil, opt), s, alice}
}

func TestIndexDecidesLikeAScanOfAllACLs(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words string) string { list := strings.Fields(words); return list[random.IntN(len(list))] }
	const names, ownHosts = "a ab abc b *", "* 10.1.2.3 10.0.0.0/8 ::ffff:10.1.2.3"
	implied := map[Operation]Operation{Read: Describe, Write: Describe, Delete: Describe, Alter: Describe, AlterConfigs: DescribeConfigs}
	for range 5000 {
		acls := make([]string, random.IntN(12))
		for i := range acls {
			acls[i] = strings.Join([]string{
				pick("ALLOW ALLOW DENY"), pick("User:alice User:* User:bob Group:alice"), pick(ownHosts + " 10.1.2.4 11.0.0.0/8 name"),
				pick("ALL READ WRITE CREATE DELETE ALTER DESCRIBE ALTER_CONFIGS"), pick("TOPIC TOPIC GROUP"), pick("LITERAL PREFIXED"), pick(names),
			}, " ")
		}
		opt, name := testOptions(), pick(names)
		opt.AllowIfNoACL = random.IntN(2) == 0
		access := accessOf(t, opt, acls...)
		for _, op := range OperationsOf(Topic) {
			var protected, allowed, denied bool
			for _, b := range access.acls.bindings {
				covers := b.Resource == Topic && b.covers(name)
				own := covers && (b.Principal == "User:alice" || b.Principal == "User:*") && strings.Contains(ownHosts, b.Host)
				exact := b.Operation == op || b.Operation == All
				protected = protected || covers
				denied = denied || own && b.Permission == Deny && exact
				allowed = allowed || own && b.Permission == Allow && (exact || implied[b.Operation] == op)
			}
			if want := allowed && !denied || opt.AllowIfNoACL && !protected; access.Allows(op, Topic, name) != want {
				t.Fatalf("%s on %q under %q, open %v: want %v", op, name, acls, opt.AllowIfNoACL, want)
			}
		}
	}
}

func TestAllowsAnyNeedsAnAllowThatNoDenialCovers(t *testing.T) {
	for _, c := range []struct {
		allow, deny string
		want        bool
	}{
		{"LITERAL ab", "LITERAL ab", false}, {"LITERAL ab", "PREFIXED a", false}, {"PREFIXED ab", "LITERAL *", false},
		{"PREFIXED ab", "PREFIXED ab", false}, {"PREFIXED ab", "LITERAL ab", true}, {"PREFIXED a", "PREFIXED ab", true},
		{"LITERAL *", "PREFIXED a", true},
	} {
		access := accessOf(t, testOptions(), "ALLOW User:alice * WRITE TOPIC "+c.allow, "DENY User:* * ALL TOPIC "+c.deny)
		if got := access.AllowsAny(Write, Topic); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestEveryDenialIsCountedAndTheLogIsBounded(t *testing.T) {
	var log strings.Builder
	opt, counted, now := testOptions(), 0, time.Now()
	opt.Hash.Log, opt.Denied = slog.New(slog.NewTextHandler(&log, nil)), func(string, string) { counted++ }
	entries := audittest.New(t, func() time.Time { return now })
	opt.Audit = entries.Log
	access := accessOf(t, opt)
	for i := range 1000 {
		_ = access.Check("Fetch", Read, Topic, strconv.Itoa(i/2))
	}
	now = now.Add(time.Second)
	_ = access.Check("Fetch", Read, Topic, "last")
	const last = "principal=User:alice host=10.1.2.3 operation=READ resource_type=TOPIC resource=last request=Fetch omitted=801\n"
	if lines := strings.Count(log.String(), "\n"); counted != 1001 || lines != 101 || !strings.HasSuffix(log.String(), last) {
		t.Errorf("%d counted, %d lines:\n%s", counted, lines, &log)
	}

	const entry = "alice 10.1.2.3 Fetch: read topic last: denied the ACLs do not allow it"
	if got := entries.Take(); len(got) != 101 || got[100] != entry {
		t.Errorf("the audit log has %q", got)
	}
}

func TestNothingIsAllowedWithoutReadableACLs(t *testing.T) {
	redis, opt := redistest.Start(t), testOptions()
	opt.AllowIfNoACL = true
	a := New(redis.Client(), opt)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if access, err := a.Access(ended, alice); !errors.Is(err, metadata.ErrStale) || access.AllowsTopic("t") {
		t.Errorf("before loading: allowed %v, %v", access.AllowsTopic("t"), err)
	}
	redis.Do("HSET", "acls", "damaged", "1")
	go a.Run(t.Context())
	if access, err := a.Access(t.Context(), alice); err != nil || access.AllowsTopic("t") || access.AllowsAny(Write, Topic) {
		t.Errorf("with a damaged field: allowed %v, %v", access.AllowsTopic("t"), err)
	}
	redis.Do("HDEL", "acls", "damaged")
	if access, err := a.Access(t.Context(), alice); err != nil || !access.AllowsTopic("t") {
		t.Errorf("after the repair: denied, %v", err)
	}
}

func TestTooManyACLsAreRefused(t *testing.T) {
	bindings := make([]Binding, maxACLs+1)
	for i := range bindings {
		bindings[i] = Binding{Pattern{Topic, Literal, strconv.Itoa(i)}, "User:a", Wildcard, Read, Allow}
	}
	if err := New(redistest.Start(t).Client(), testOptions()).Create(t.Context(), bindings); !errors.Is(err, ErrTooMany) {
		t.Errorf("got %v, want ErrTooMany", err)
	}
}

func FuzzStoredACLIsReadBack(f *testing.F) {
	f.Add("a\tb", "User:CN=a, O=b", "::1/128", int8(2), int8(15))
	f.Add("DENY\tUser:a\t*\tALL\tUSER\tLITERAL\tx", "User:a\t*", "*", int8(7), int8(14))
	f.Fuzz(func(t *testing.T, name, principal, host string, resource, op int8) {
		parsed, _ := parseField(name)
		for _, b := range []Binding{parsed, {Pattern{ResourceType(resource), Prefixed, name}, principal, host, Operation(op), Deny}} {
			if got, err := parseField(b.field()); b.Validate() == nil && got != b {
				t.Errorf("%+v is read as %+v, %v", b, got, err)
			}
		}
	})
}

func BenchmarkDecisionAmong10000ACLs(b *testing.B) {
	acls := make([]string, 10_000)
	for i := range acls {
		acls[i] = fmt.Sprintf("ALLOW User:alice * WRITE TOPIC %s team-%d", []PatternType{Literal, Prefixed}[i%2], i)
	}
	access := accessOf(b, testOptions(), acls...)
	for b.Loop() {
		if !access.Allows(Write, Topic, "team-4711.orders") {
			b.Fatal("denied")
		}
	}
}
