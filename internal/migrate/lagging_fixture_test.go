package migrate_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// newTopic is the topic that a laggingBroker does not know yet. The same goes for its journal, whose name contains it.
const newTopic = "new-topic"

// swapNames exchanges newTopic with an unused name of the same length. Applied to a request and to its response, it
// makes a real broker answer as if it did not have the topic.
var swapNames = strings.NewReplacer(newTopic, "not-there", "not-there", newTopic)

// laggingBroker makes one broker look like two that take turns, of which one has not heard of newTopic. That one
// answers the first, third and so on of equal requests of one type.
type laggingBroker struct {
	key kmsg.Key

	mu      sync.Mutex
	repeats map[string]int // by request, since the last creation of a topic; nil before the first
	answers int
}

func (b *laggingBroker) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &laggingConn{Conn: conn, broker: b}, nil
}

// takes reports whether the lagging broker answers a request, given all that follows the correlation id.
func (b *laggingBroker) takes(key kmsg.Key, request []byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if key == kmsg.CreateTopics && request[len(request)-2] == 0 { // ValidateOnly comes last, before the empty tags
		b.repeats = map[string]int{}
	}
	if key != b.key || b.repeats == nil {
		return false
	}

	b.repeats[string(request)]++
	if b.repeats[string(request)]%2 == 0 {
		return false
	}
	b.answers++
	return true
}

func (b *laggingBroker) hasAnswered() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.answers > 0
}

// laggingConn swaps the names in the requests that a laggingBroker takes, and in their responses.
type laggingConn struct {
	net.Conn
	broker   *laggingBroker
	swapped  sync.Map     // has the correlation ids of those requests
	response bytes.Buffer // what the client has yet to read
}

// Write relies on kgo writing one whole request at a time.
func (c *laggingConn) Write(frame []byte) (int, error) {
	key := kmsg.Key(binary.BigEndian.Uint16(frame[4:]))
	correlationID := binary.BigEndian.Uint32(frame[8:])
	if !c.broker.takes(key, frame[12:]) {
		return c.Conn.Write(frame)
	}

	c.swapped.Store(correlationID, true)
	return io.WriteString(c.Conn, swapNames.Replace(string(frame)))
}

func (c *laggingConn) Read(p []byte) (int, error) {
	if c.response.Len() > 0 {
		return c.response.Read(p)
	}

	size := make([]byte, 4)
	if _, err := io.ReadFull(c.Conn, size); err != nil {
		return 0, err
	}
	body := make([]byte, binary.BigEndian.Uint32(size))
	if _, err := io.ReadFull(c.Conn, body); err != nil {
		return 0, err
	}

	if _, swapped := c.swapped.Load(binary.BigEndian.Uint32(body)); swapped {
		body = []byte(swapNames.Replace(string(body)))
	}
	c.response.Write(size)
	c.response.Write(body)
	return c.response.Read(p)
}
