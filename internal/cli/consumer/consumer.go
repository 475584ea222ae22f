// Package consumer reads the records that korvet consume prints: alone, in a consumer group or in a share group.
package consumer

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

// Printer takes the records that are read.
type Printer interface {
	// Print may keep a record in a buffer.
	Print(ctx context.Context, r *kgo.Record) error
	// Flush writes the buffer, and keeps failing after an error. A group commits only what was flushed.
	Flush() error
	// Printed returns the number of records that Print has taken.
	Printed() int64
}

// Consumer reads topics once. Set its fields, call Open, and pass the client to Read.
type Consumer struct {
	Topics    []string
	Query     messages.Query // without a topic
	Limit     int64          // of records; 0 means none
	ExitAtEnd bool

	Group        string     // empty: none
	Share        bool       // Group is a share group
	GroupStart   kgo.Offset // Query.From, for a group without committed offsets
	Last         int64      // N of --offset -N
	StartsAtTime bool       // GroupStart is a time

	Connect func(context.Context, ...kgo.Opt) (*kgo.Client, error) // returns a new client
	Matches func(context.Context, *kgo.Record) (bool, error)       // selects the records, unless there is a group
	Out     Printer
	Warn    func(string)

	outage outageWarning
}

// Open returns the client for Read, which the caller closes with CloseAllowingRebalance.
func (c *Consumer) Open(ctx context.Context) (*kgo.Client, error) {
	c.outage.warn = c.Warn
	return c.Connect(ctx, append(c.groupOptions(), kgo.WithHooks(&c.outage))...)
}

// Read prints records until Limit or the end is reached, or ctx ends.
func (c *Consumer) Read(ctx context.Context, client *kgo.Client) error {
	c.outage.enabled.Store(true)
	switch {
	case c.Share:
		return c.readShare(ctx, client)
	case c.Group != "":
		return c.readGroup(ctx, client)
	}
	return c.readWithoutGroup(ctx, client)
}

var errLimitReached = errors.New("--num was reached")

func (c *Consumer) readWithoutGroup(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	topics := messages.Topics{Names: c.Topics, Query: c.Query, Connect: func(ctx context.Context) (*kgo.Client, error) {
		return c.Connect(ctx, kgo.WithHooks(&c.outage))
	}}
	topics.Query.OnProgress = func(messages.Progress) {
		if c.Out.Flush() != nil { // the buffer keeps the error
			cancel()
		}
	}
	err := topics.Read(ctx, client, func(r *kgo.Record) error {
		if matches, err := c.Matches(ctx, r); !matches {
			return err
		} else if err := c.Out.Print(ctx, r); err != nil || c.Out.Printed() != c.Limit {
			return err
		}
		return errLimitReached
	})
	if err == errLimitReached || errors.Is(ctx.Err(), context.Canceled) { // stopping during an outage is no failure
		err = nil
	}
	return cmp.Or(c.Out.Flush(), err)
}
