package mirror_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security/securitytest"
	"github.com/korvet-io/korvet/test/harness"
)

// secured is a cluster with TLS, SASL and ACLs. Each user's password is the user's name.
type secured struct {
	*cluster
	ca       *securitytest.CA
	registry *sr.Client
}

func startSecured(t *testing.T, admin string, users ...string) secured {
	s, redis := secured{ca: securitytest.NewCA(t)}, redistest.Start(t)
	for _, user := range append(users, admin) {
		harness.CreateUser(t, redis, user, user)
	}
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: append(harness.TLSSettings(s.ca),
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:"+admin)})
	s.cluster = s.as(t, b, admin)
	var err error
	s.registry, err = sr.NewClient(sr.URLs(b.URL("")), sr.BasicAuth(admin, admin))
	check(t, err)
	return s
}

func (s secured) as(t *testing.T, b *harness.Broker, user string) *cluster {
	return connect(t, b, kgo.Dialer(nil), kgo.DialTLSConfig(s.ca.ClientConfig()),
		kgo.SASL(scram.Auth{User: user, Pass: user}.AsSha256Mechanism()))
}

func (s secured) flags(prefix, user string) []string {
	return []string{
		prefix + "bootstrap-server", s.broker.Addr, prefix + "tls-ca-file", s.ca.File, prefix + "sasl-username", user,
		prefix + "sasl-password-file", securitytest.WriteFile(s.t, user),
	}
}

// The source's user may only read and describe, so any write to the source would fail the move.
func TestCommandMovesBetweenSecuredClustersWithACLsQuotasAndSchemas(t *testing.T) {
	parallel(t)
	from, to := startSecured(t, "old", "reader"), startSecured(t, "new", "writer")
	ctx := t.Context()
	from.create("orders", 1)
	from.fill("orders", 1, 10)
	from.commit("billing", "orders", 4)
	from.allow("User:reader", "*", kadm.OpRead, kadm.OpDescribeConfigs)
	from.allow("User:writer", "orders", kadm.OpWrite)
	_, err := from.Admin.CreateACLs(ctx, kadm.NewACLs().Allow("User:reader").Clusters().Groups("*").
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	check(t, err)
	_, err = from.Admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("writer")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 12345678}},
	}})
	check(t, err)
	ids := registerSchemas(t, from.registry)

	move := func(action ...string) string {
		return harness.Command(t, slices.Concat([]string{
			"migrate", "--keep-offsets", "--topics", "orders", "--acls", "--quotas", "--from-schema-registry",
			from.broker.URL(""), "--to-schema-registry", to.broker.URL(""),
		}, action, from.flags("--", "reader"), to.flags("--to-", "new"))...)
	}
	plan := move("--plan")
	for _, want := range []string{"7 ACLs", "1 quota", "the schemas of 2 subjects", "the passwords of old, reader", "the commits of 1 group"} {
		if !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q:\n%s", want, plan)
		}
	}
	move("--run", "--stop-when-caught-up")
	to.awaitCommit("billing", "orders", 4)
	quotas, err := to.Admin.DescribeClientQuotas(ctx, false, nil)
	if check(t, err); len(quotas) != 1 || quotas[0].Values[0].Value != 12345678 {
		t.Errorf("quotas %v", quotas)
	}

	writer := to.as(t, to.broker, "writer")
	if err := writer.place("orders", 10, 20, []int64{15}); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("choosing offsets with WRITE alone: %v", err)
	}
	if out := move("--cutover", "--quiet", "0s"); !strings.Contains(out, "cut over and writable") {
		t.Errorf("the cutover printed:\n%s", out)
	}
	pair{t, from.cluster, to.cluster}.same("orders")
	writer.fill("orders", 1, 1) // with the ACL from the source
	for _, id := range ids {
		want, err := from.registry.SchemaByID(ctx, id)
		check(t, err)
		if got, err := to.registry.SchemaByID(ctx, id); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("schema %d is %v, want %v: %v", id, got, want, err)
		}
	}
	versions, err := to.registry.SubjectVersions(ctx, "a-value")
	if level := to.registry.Compatibility(ctx, "a-value")[0]; err != nil || !slices.Equal(versions, []int{2}) || level.Level != sr.CompatNone {
		t.Errorf("versions %v, level %v: %v", versions, level, err)
	}
	if _, err := to.registry.CreateSchema(ctx, "a-value", sr.Schema{Schema: `"long"`}); err != nil {
		t.Errorf("registering after the move: %v", err)
	}
}

// registerSchemas registers a deleted version, and one that references a subject which is listed after its own.
func registerSchemas(t *testing.T, registry *sr.Client) (ids []int) {
	register := func(subject string, s sr.Schema) {
		id, err := registry.RegisterSchema(t.Context(), subject, s, -1, -1)
		check(t, err)
		ids = append(ids, id)
	}
	register("money", sr.Schema{Schema: `{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}`})
	register("a-value", sr.Schema{Schema: `"string"`})
	check(t, registry.SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatNone}, "a-value")[0].Err)
	register("a-value", sr.Schema{
		Schema:     `{"type":"record","name":"Order","fields":[{"name":"total","type":"Money"}]}`,
		References: []sr.SchemaReference{{Name: "Money", Subject: "money", Version: 1}},
	})
	check(t, registry.DeleteSchema(t.Context(), "a-value", 1, sr.SoftDelete))
	return ids
}
