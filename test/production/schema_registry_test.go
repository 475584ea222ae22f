package production

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func registryOf(t *testing.T, b *harness.Broker, opts ...sr.ClientOpt) *sr.Client {
	t.Helper()
	client, err := sr.NewClient(append(opts, sr.URLs(b.URL("")), sr.HTTPClient(b.HTTPClient()))...)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func enumSchema(name string) sr.Schema {
	return sr.Schema{Schema: fmt.Sprintf(`{"type":"enum","name":%q,"symbols":["A"]}`, name)}
}

// registryCode returns the error code of a call's result, or 0.
func registryCode[T any](_ T, err error) int {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return response.ErrorCode
	} else if err != nil {
		return -1
	}
	return 0
}

func TestSchemaIDsAreServedAtOnceAndNeverReusedAfterALoss(t *testing.T) {
	p := startTopology(t, harness.Profile{Brokers: 2})
	ctx, first, second := t.Context(), registryOf(t, p.Brokers[0]), registryOf(t, p.Brokers[1])
	register := func(name string) (id int) {
		t.Helper()
		redistest.Eventually(t, "the registration of "+name, func() bool {
			var err error
			id, err = first.RegisterSchema(ctx, name, enumSchema(name), -1, -1)
			return err == nil
		})
		if got, err := second.SchemaTextByID(ctx, id); got != enumSchema(name).Schema {
			t.Fatalf("the other broker has %q for id %d: %v", got, id, err)
		}
		return id
	}
	kept := register("kept")
	awaitBackup(t, p.Settings, func(plan lossPlan) bool { return slices.Contains(plan.Hashes, lossHash{"schemas", 1}) })
	recent := register("recent") // which the backup probably lacks

	p.LoseRedis()
	p.AwaitHalted()
	if code := registryCode(first.RegisterSchema(ctx, "during", enumSchema("during"), -1, -1)); code != 50001 {
		t.Errorf("a registration before the recovery gets %d", code)
	}
	if code := registryCode(second.SchemaByID(ctx, kept)); code != 50001 {
		t.Errorf("a read before the recovery gets %d", code)
	}
	p.Recover()
	p.AwaitReady()
	if id := register("after"); id <= recent {
		t.Errorf("got the id %d after %d", id, recent)
	}
	if got, err := second.SchemaByVersion(ctx, "kept", 1); got.ID != kept {
		t.Errorf("recovered %+v, %v; want the id %d", got, err, kept)
	}
	if got, err := second.SchemaTextByID(ctx, recent); got != enumSchema("recent").Schema && registryCode(got, err) != 40403 {
		t.Errorf("the id %d now means %q, %v", recent, got, err)
	}
}

func TestSchemasOutlastAFailoverAndAFullRedisCluster(t *testing.T) {
	p := startTopology(t, harness.Profile{Brokers: 2, Topology: harness.Cluster})
	ctx, first, second := t.Context(), registryOf(t, p.Brokers[0]), registryOf(t, p.Brokers[1])
	ids := map[int]string{}
	register := func(name string) {
		t.Helper()
		redistest.Eventually(t, "the registration of "+name, func() bool {
			id, err := first.RegisterSchema(ctx, name, enumSchema(name), -1, -1)
			if other, taken := ids[id]; err == nil && taken {
				t.Fatalf("%s has the id %d of %s", name, id, other)
			} else if err == nil {
				ids[id] = name
			}
			return err == nil
		})
	}
	expectAll := func(when string) {
		t.Helper()
		for id, name := range ids {
			redistest.Eventually(t, name+" to be served "+when, func() bool {
				got, _ := second.SchemaTextByID(ctx, id)
				return got == enumSchema(name).Schema
			})
		}
	}
	register("before")
	p.Deployment.Failover("korvet:schemas")
	register("after")
	primary := p.Deployment.Primary("korvet:schemas")
	primary.Do("CONFIG", "SET", "maxmemory", "1")
	expectAll("by a full Redis")
	if code := registryCode(first.RegisterSchema(ctx, "full", enumSchema("full"), -1, -1)); code != 50001 {
		t.Errorf("a registration on a full Redis gets %d", code)
	}
	primary.Do("CONFIG", "SET", "maxmemory", harness.RedisMaxMemory)
	register("full")
	expectAll("at the end")
}

func TestSubjectsFollowTheACLsOfTheirTopics(t *testing.T) {
	parallelUnlessShort(t)
	ctx, redis := t.Context(), redistest.Start(t)
	for _, user := range []string{"admin", "reader", "writer", "owner"} {
		harness.CreateUser(t, redis, user, "secret")
	}
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: []string{
		"--korvet.broker.sasl.enabled", "--korvet.broker.acl.enabled", "--korvet.broker.super-users=User:admin",
		"--korvet.storage.remote.path=file://" + t.TempDir(), "--korvet.storage.remote.catalog.token=shared",
	}})
	kafka := kadm.NewClient(clientOf(t, b.Addr, scramUser("admin", "secret")))
	for user, op := range map[string]kadm.ACLOperation{"reader": kadm.OpRead, "writer": kadm.OpWrite, "owner": kadm.OpAll} {
		acl := kadm.NewACLs().Allow("User:" + user).AllowHosts().Topics("sales").Operations(op)
		if _, err := kafka.CreateACLs(ctx, acl.ResourcePatternType(kadm.ACLPatternLiteral)); err != nil {
			t.Fatal(err)
		}
	}
	as := func(user string) *sr.Client { return registryOf(t, b, sr.BasicAuth(user, "secret")) }
	admin, reader, writer, owner := as("admin"), as("reader"), as("writer"), as("owner")
	using := func(name string) sr.Schema {
		return sr.Schema{Schema: `["null","` + name + `"]`, References: []sr.SchemaReference{{Name: name, Subject: name, Version: 1}}}
	}
	money, _ := admin.CreateSchema(ctx, "money", enumSchema("money"))
	salary, _ := admin.CreateSchema(ctx, "salary", enumSchema("salary"))
	sale, err := admin.CreateSchema(ctx, "sales-value", using("money"))
	if subjects, _ := reader.Subjects(ctx); err != nil || !slices.Equal(subjects, []string{"sales-value"}) {
		t.Fatalf("the reader sees %q; registration: %v", subjects, err)
	}
	if all, err := reader.AllSchemas(ctx); len(all) != 1 {
		t.Errorf("the reader sees %v, %v", all, err)
	}
	full := sr.SetCompatibility{Level: sr.CompatFull}
	const denied = 40301
	for _, c := range []struct {
		what      string
		got, want int
	}{
		{"no login", registryCode(registryOf(t, b).Subjects(ctx)), 40101},
		{"the catalog's token", registryCode(registryOf(t, b, sr.BearerToken("shared")).Subjects(ctx)), denied},
		{"read by id", registryCode(reader.SchemaByID(ctx, sale.ID)), 0},
		{"read a reference by id", registryCode(reader.SchemaByID(ctx, money.ID)), 0},
		{"read a reference", registryCode(reader.SchemaByVersion(ctx, "money", 1)), 0},
		{"read a reference's subject", registryCode(reader.SchemaByVersion(ctx, "money", -1)), denied},
		{"read another id", registryCode(reader.SchemaByID(ctx, salary.ID)), denied},
		{"read another GUID", registryCode(reader.SchemaByGUID(ctx, salary.GUID)), denied},
		{"read another subject", registryCode(reader.SchemaByVersion(ctx, "salary", 1)), denied},
		{"probe a missing subject", registryCode(reader.SchemaByVersion(ctx, "missing", 1)), denied},
		{"register as reader", registryCode(reader.CreateSchema(ctx, "sales-key", enumSchema("k"))), denied},
		{"reference another subject", registryCode(writer.CreateSchema(ctx, "sales-key", using("salary"))), denied},
		{"register as writer", registryCode(writer.CreateSchema(ctx, "sales-key", enumSchema("k"))), 0},
		{"configure as writer", registryCode(0, writer.SetCompatibility(ctx, full, "sales-key")[0].Err), denied},
		{"delete as writer", registryCode(writer.DeleteSubject(ctx, "sales-key", sr.SoftDelete)), denied},
		{"configure as owner", registryCode(0, owner.SetCompatibility(ctx, full, "sales-key")[0].Err), 0},
		{"configure all as owner", registryCode(0, owner.SetCompatibility(ctx, full)[0].Err), denied},
		{"delete as owner", registryCode(owner.DeleteSubject(ctx, "sales-key", sr.SoftDelete)), 0},
		{"set a mode as owner", registryCode(0, owner.SetMode(ctx, sr.ModeImport, "sales-key")[0].Err), 0},
		{"choose an id as owner", registryCode(owner.RegisterSchema(ctx, "sales-key", enumSchema("i"), 5000, -1)), denied},
		{"choose an id as admin", registryCode(admin.RegisterSchema(ctx, "sales-key", enumSchema("i"), 5000, -1)), 0},
	} {
		if c.got != c.want {
			t.Errorf("%s: got the code %d, want %d", c.what, c.got, c.want)
		}
	}
	if status, body := b.Get("/iceberg/v1/config"); status != http.StatusUnauthorized || !strings.Contains(body, "NotAuthorizedException") {
		t.Errorf("the catalog responds with %d %s", status, body)
	}
}

func TestTheSchemaRegistryCanBeTurnedOff(t *testing.T) {
	parallelUnlessShort(t)
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.schema-registry.enabled=false"}})
	if status, body := b.Get("/subjects"); status != http.StatusNotFound {
		t.Errorf("got %d %s", status, body)
	}
}
