package load

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"
)

// ClickColumns lists the fields of an event of WriteClicks with their Iceberg types, and ClickBytes is about its size with
// its key.
const (
	ClickColumns = "event_id:string event_time:timestamptz customer_id:string country:string event_type:string " +
		"session_id:string page:string user_agent:string quantity:long amount:double"
	ClickBytes = 300
)

var (
	countries = strings.Fields("US CN DE JP IN GB FR IT BR CA KR AU MX ES ID NL TR CH PL BE")
	actions   = strings.Fields("page_view page_view search add_to_cart checkout purchase login logout")
	platforms = []string{"Windows NT 10.0", "Macintosh", "Linux; Android 15", "iPad", "X11; Ubuntu"}
)

// WriteClicks writes a week of a shop's JSON events as lines of "key|value". Each has a random id, and belongs to one of
// 200 concurrent visits, which last for about four events.
func WriteClicks(to io.Writer, events int) error {
	random := rand.New(rand.NewPCG(1, 1))
	skewed := func(n int) int { return random.IntN(1 + random.IntN(n)) }
	at := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	step := 7 * 24 * time.Hour / time.Duration(events)

	var visits [200]uint64
	out := bufio.NewWriter(to)
	for range events {
		visit := &visits[random.IntN(len(visits))]
		if *visit == 0 || random.IntN(4) == 0 {
			*visit = random.Uint64N(1 << 48)
		}
		customer := int(*visit % 100_000)
		at = at.Add(time.Duration(random.Int64N(int64(2 * step))))

		fmt.Fprintf(out, `cus_%06d|{"event_id":"%08x-%04x-4%03x-%04x-%012x",`, customer,
			random.Uint32(), random.IntN(1<<16), random.IntN(1<<12), 1<<15+random.IntN(1<<14), random.Uint64N(1<<48))
		fmt.Fprintf(out, `"event_time":"%s","customer_id":"cus_%06d","country":"%s","event_type":"%s",`,
			at.Format("2006-01-02T15:04:05.000Z"), customer, countries[customer/30%len(countries)], actions[skewed(len(actions))])
		fmt.Fprintf(out, `"session_id":"%012x","page":"/products/%d","user_agent":"Mozilla/5.0 (%s) Chrome/%d.0",`,
			*visit, skewed(2000), platforms[customer%len(platforms)], 140+customer%6)
		fmt.Fprintf(out, `"quantity":%d,"amount":%d.%02d}`+"\n", 1+skewed(3), 2+random.IntN(198), random.IntN(100))
	}
	return out.Flush()
}
