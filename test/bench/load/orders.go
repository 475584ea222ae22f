package load

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"
)

// OrderColumns lists the top-level fields of an event of WriteOrders with their Iceberg types, and OrderBytes is about its
// size with its key.
const (
	OrderColumns = "order_id:string placed_at:timestamptz customer:struct items:list tags:list delivery:struct"
	OrderBytes   = 350
)

var orderTags = strings.Fields("gift express returning coupon mobile business")

// WriteOrders writes a week of a shop's orders as lines of "key|value". Each has objects in objects, an array of one to
// three objects, an array of one or two strings, and dates and times with and without a zone. No array is empty, because
// Iceberg's Connect sink takes its columns from the first record.
func WriteOrders(to io.Writer, events int) error {
	random := rand.New(rand.NewPCG(2, 2))
	at := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	step := 7 * 24 * time.Hour / time.Duration(events)

	out := bufio.NewWriter(to)
	for range events {
		customer := random.IntN(100_000)
		at = at.Add(time.Duration(random.Int64N(int64(2 * step))))
		since := time.Date(2020, time.January, 1+customer%2000, 0, 0, 0, 0, time.UTC)
		due := at.Truncate(time.Hour).AddDate(0, 0, 1+random.IntN(5))

		fmt.Fprintf(out, `cus_%06d|{"order_id":"%016x","placed_at":"%s",`,
			customer, random.Uint64(), at.Format("2006-01-02T15:04:05.000Z"))
		fmt.Fprintf(out, `"customer":{"id":"cus_%06d","since":"%s","address":{"country":"%s","zip":"%05d"}},`,
			customer, since.Format(time.DateOnly), countries[customer/30%len(countries)], customer%9000)
		fmt.Fprintf(out, `"items":[%s],"tags":[%s],`, orderItems(random), someTags(random))
		fmt.Fprintf(out, `"delivery":{"due":"%s","insured":%t}}`+"\n", due.Format("2006-01-02T15:04:05"), random.IntN(5) == 0)
	}
	return out.Flush()
}

func orderItems(random *rand.Rand) string {
	items := make([]string, 1+random.IntN(3))
	for i := range items {
		product := random.IntN(1 + random.IntN(2000))
		items[i] = fmt.Sprintf(`{"sku":"sku-%04d","quantity":%d,"price":%d.%02d}`,
			product, 1+random.IntN(3), 2+product%198, product%100)
	}
	return strings.Join(items, ",")
}

func someTags(random *rand.Rand) string {
	tags := make([]string, 1+random.IntN(2))
	for i := range tags {
		tags[i] = `"` + orderTags[random.IntN(len(orderTags))] + `"`
	}
	return strings.Join(tags, ",")
}
