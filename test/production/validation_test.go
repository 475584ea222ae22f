package production

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/codec"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
	"github.com/korvet-io/korvet/test/harness"
)

const validatedOrder = `{"id":1234567,"customer":"customer-000123@example.com","status":"shipped","total":129.95,` +
	`"paid":true,"tags":["gift","express"],"address":{"city":"San Francisco","street":"1234 Market Street"}}`

var validatedSchemas = []schema.Definition{
	{Format: schema.Avro, Text: `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
		{"name":"customer","type":"string"},{"name":"status","type":["null","string"]},{"name":"total","type":"double"},
		{"name":"paid","type":"boolean"},{"name":"tags","type":{"type":"array","items":"string"}},
		{"name":"address","type":{"type":"record","name":"Address","fields":[
			{"name":"city","type":"string"},{"name":"street","type":"string"}]}}]}`},
	{Format: schema.Protobuf, Text: `syntax = "proto3"; message Order { int64 id = 1; string customer = 2;
		string status = 3; double total = 4; bool paid = 5; repeated string tags = 6; Address address = 7; }
		message Address { string city = 1; string street = 2; }`},
	{Format: schema.JSON, Text: `{"type":"object","required":["id","customer"],"properties":{
		"id":{"type":"integer"},"customer":{"type":"string"},"status":{"type":["null","string"]},
		"total":{"type":"number"},"paid":{"type":"boolean"},"tags":{"type":"array","items":{"type":"string"}},
		"address":{"type":"object","properties":{"city":{"type":"string"},"street":{"type":"string"}}}}}`},
}

// registerAndEncode adds a version in Redis, as another broker would, and returns validatedOrder encoded with it.
func registerAndEncode(t testing.TB, b *harness.Broker, subject string, def schema.Definition) []byte {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	client, err := redisconn.NewClient(
		redisconn.Options{Network: "tcp", Address: b.RedisAddr, DialTimeout: time.Minute}, time.Minute)
	check(err)
	defer client.Close()
	store := schemastore.New(client,
		schemastore.Options{Namespace: "korvet", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	state, err := store.Current(t.Context())
	check(err)
	id, change := state.MaxID()+1, schemastore.Change{}
	change.PutEntry(schemastore.Entry{
		ID: id, GUID: def.GUID(), Format: def.Format, TextSum: schemastore.TextSum(def.Text), Fingerprint: def.Text,
	})
	change.PutVersion(schemastore.Version{Subject: subject, Number: id, ID: id})
	check(store.Commit(t.Context(), state, change, def.Text))
	compiled, err := schema.Compile(t.Context(), def, nil)
	check(err)
	value, _, err := codec.Encoder{Schema: compiled, ID: schema.ID{Number: id}}.Encode([]byte(validatedOrder))
	check(err)
	return value
}

func validatingClient(t testing.TB, b *harness.Broker, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// createValidated creates a topic with a value of schema.validation, or with the default if that is empty.
func createValidated(t testing.TB, client *kgo.Client, topic, mode string) {
	configs := map[string]*string{}
	if mode != "" {
		configs["schema.validation"] = &mode
	}
	if _, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, configs, topic); err != nil {
		t.Fatal(err)
	}
}

func TestValidationRefusesBadRecordsInEveryLayout(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three brokers")
	}
	t.Parallel()
	for _, layout := range harness.Layouts {
		t.Run(layout.String(), func(t *testing.T) {
			t.Parallel()
			args := append(harness.LayoutArgs(t, layout), "--korvet.schema-registry.validate-produce=true")
			b := harness.Start(t, harness.Options{Own: true, Args: args})
			plain := validatingClient(t, b)
			for topic, mode := range map[string]string{"orders": "", "exempt": "none", "no-subject": ""} {
				createValidated(t, plain, topic, mode)
			}
			registerAndEncode(t, b, "exempt-value", validatedSchemas[0])
			codecs := []batch.Codec{batch.None, batch.Zstd, batch.Gzip}
			for i, def := range validatedSchemas {
				good := registerAndEncode(t, b, "orders-value", def)
				checkBatchesAreValidatedWhole(t, b, codecs[i], good)
				checkProducerGoesOnAfterARefusal(t, plain, good)
			}
			for _, topic := range []string{"exempt", "no-subject"} {
				r := &kgo.Record{Topic: topic, Value: []byte("x")}
				if err := plain.ProduceSync(t.Context(), r).FirstErr(); err != nil {
					t.Errorf("%s: %v", topic, err)
				}
			}
			ends, err := kadm.NewClient(plain).ListEndOffsets(t.Context(), "orders")
			if end, _ := ends.Lookup("orders", 0); err != nil || end.Offset != 3*5 {
				t.Errorf("end offset = %+v, %v", end, err)
			}
			if _, page := b.Get("/metrics"); !strings.Contains(page, `validation_batches_total{result="refused"} 6`) {
				t.Error("the metrics do not have six refused batches")
			}
		})
	}
}

// checkBatchesAreValidatedWhole stores three records.
func checkBatchesAreValidatedWhole(t *testing.T, b *harness.Broker, codec batch.Codec, good []byte) {
	err := harness.ProduceBatch(t, b.Addr, "orders", harness.Batch(codec, good, nil, good))
	if err != nil {
		t.Fatal(err)
	}

	err = harness.ProduceBatch(t, b.Addr, "orders", harness.Batch(codec, good, good, good[:len(good)-1]))
	if !errors.Is(err, kerr.InvalidRecord) {
		t.Errorf("a batch with a bad record: got %v, want INVALID_RECORD", err)
	}
}

// checkProducerGoesOnAfterARefusal stores two records with an idempotent client.
func checkProducerGoesOnAfterARefusal(t *testing.T, client *kgo.Client, good []byte) {
	for i, step := range []struct {
		value []byte
		want  error
	}{{good, nil}, {good[:len(good)-1], kerr.InvalidRecord}, {good, nil}} {
		err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: step.value}).FirstErr()
		if !errors.Is(err, step.want) {
			t.Errorf("record %d: got %v, want %v", i, err, step.want)
		}
	}
}
