package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/schema"
)

// PurchasesTopic gets an Avro record for each order. Its table has a column for each field.
const PurchasesTopic = "purchases"

const purchaseSchema = `{"type": "record", "name": "Purchase", "namespace": "shop", "fields": [
  {"name": "order_id", "type": "string"},
  {"name": "placed", "type": {"type": "long", "logicalType": "timestamp-millis"}},
  {"name": "customer", "type": {"type": "record", "name": "Customer", "fields": [
    {"name": "id", "type": "string"},
    {"name": "country", "type": "string"}]}},
  {"name": "lines", "type": {"type": "array", "items": {"type": "record", "name": "Line", "fields": [
    {"name": "sku", "type": "string"},
    {"name": "name", "type": "string"},
    {"name": "quantity", "type": "int"},
    {"name": "price_cents", "type": "long"}]}}},
  {"name": "total_cents", "type": "long"}]}`

type purchase struct {
	Order    string    `avro:"order_id"`
	Placed   time.Time `avro:"placed"`
	Customer buyer     `avro:"customer"`
	Lines    []line    `avro:"lines"`
	Total    int64     `avro:"total_cents"`
}

type buyer struct {
	ID      string `avro:"id"`
	Country string `avro:"country"`
}

// purchaseEncoder writes purchases as a serializer does.
type purchaseEncoder struct {
	schema *avro.Schema
	id     schema.ID
}

// preparePurchases creates the topic and registers its schema.
func preparePurchases(ctx context.Context, admin *kadm.Client, httpAddress string) (*purchaseEncoder, error) {
	if _, err := ensureTopic(ctx, admin, PurchasesTopic, 1, topicSettings(true)); err != nil {
		return nil, err
	}
	registry, err := sr.NewClient(sr.URLs("http://" + httpAddress))
	if err != nil {
		return nil, err
	}
	subject := schema.Value.Subject(PurchasesTopic)
	registered, err := registry.CreateSchema(ctx, subject, sr.Schema{Schema: purchaseSchema})
	if err != nil {
		return nil, fmt.Errorf("register the schema of %s: %w", PurchasesTopic, err)
	}
	parsed, err := avro.Parse(purchaseSchema)
	return &purchaseEncoder{parsed, schema.ID{Number: int32(registered.ID)}}, err
}

// producePurchase sends a purchase. It does not count among the demo's records.
func (r *run) producePurchase(ctx context.Context, p *purchase) {
	value, err := r.purchases.schema.AppendEncode(schema.AppendID(nil, r.purchases.id), p)
	if err != nil {
		r.noteError(err)
		return
	}
	record := &kgo.Record{Topic: PurchasesTopic, Key: []byte(p.Order), Value: value, Timestamp: p.Placed}
	r.client.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) {
		if err != nil {
			r.noteError(err)
		}
	})
}
