// Package loader reads the input of korvet produce, checks it against its topic, and sends it so that a failed run can
// be resumed. See docs/adr/loading-files.md.
package loader

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/cli/cmdline"
	"github.com/korvet-io/korvet/internal/cli/connection"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/cli/resume"
	"github.com/korvet-io/korvet/internal/cli/tablecheck"
	"github.com/korvet-io/korvet/internal/cli/usage"
)

// Options have the values of the flags of korvet produce, which the caller has checked.
type Options struct {
	Broker        connection.Flags
	Input         Input
	Schemas       Schemas
	Files         []string // - is standard input
	Compression   string   // a key of cmdline.Codecs
	Resume        string   // the point that a failed run has printed
	DryRun, Force bool
	Timeout       time.Duration // for an acknowledgement; 0 means none

	// OnColumns gets the columns of the topic's table after the check, before anything is sent. It may be nil.
	OnColumns func([]tablecheck.Column)
}

// Result is what --json prints.
type Result struct {
	Bytes   int64               `json:"bytes"`
	Records int64               `json:"records"`
	Topic   string              `json:"topic"`
	Checked *int64              `json:"checked,omitempty"` // records that a dry run would send
	Columns []tablecheck.Column `json:"columns,omitempty"`
	Resume  string              `json:"resume,omitempty"`

	// Summary says in words what was sent. It is empty if sending has not begun.
	Summary string `json:"-"`
}

// Load checks the files among the inputs, and then sends all inputs unless this is a dry run. It may be called once.
// The result is nil if it fails before the check, and otherwise also says how far a failed run has come.
func (o *Options) Load(ctx context.Context, e *process.Env, topic string) (*Result, error) {
	o.Input.warn = e.Warn
	start, err := resume.Load(o.Resume, topic)
	if err != nil {
		return nil, usage.Errorf("--resume: %w", err)
	}
	inputs, err := openSources(e, o.Files)
	if err != nil {
		return nil, err
	}
	defer inputs.close()

	p, err := o.openProducer(ctx, topic)
	if err != nil {
		return nil, err
	}
	defer p.client.Close()

	isTyped := p.destination.hasColumns() || o.DryRun // A dry run shows the columns that a typed table would have.
	if err := o.Input.checkDateOrder(isTyped); err != nil {
		return nil, usage.Error(err)
	}

	o.useNamedSubjects(p.destination.subjects())
	if err := o.useTopicSchemas(ctx, e, p); err != nil {
		return nil, err
	}
	o.Input.encoders, err = o.Schemas.encoders(ctx, e, &o.Broker)
	if err != nil {
		return nil, err
	}
	o.Input.topicLimit = sync.OnceValue(func() int { return p.findLimit(ctx, !o.DryRun) })

	l := fileLoad{Options: o, env: e, producer: p, sources: inputs, start: start, result: Result{Topic: topic}}
	err = l.run(ctx)
	return new(l.result), err
}

// openProducer reads the topic's settings, and then connects with the options that depend on them.
func (o *Options) openProducer(ctx context.Context, topic string) (*producer, error) {
	client, err := o.awaitBroker(ctx)
	if err != nil {
		return nil, err
	}
	d := readDestination(ctx, client, topic)
	p := &producer{topic: topic, timeout: o.Timeout, destination: d, limit: d.limit(), ends: readEnds(ctx, client, topic)}
	client.Close()
	p.client, err = o.Broker.Connect(ctx, "korvet-produce", p.options(cmdline.Codecs[o.Compression])...)
	if err != nil {
		return nil, err
	}

	p.keys, err = o.openKeyPlacer(ctx, p)
	if err != nil {
		p.client.Close()
	}
	return p, err
}

// awaitBroker retries a refused connection for two seconds, so that the command can directly follow `korvet server &`.
func (o *Options) awaitBroker(ctx context.Context) (*kgo.Client, error) {
	for deadline := time.Now().Add(2 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		client, err := o.Broker.Connect(ctx, "korvet-produce")
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Now().After(deadline) {
			return client, err
		}
	}
}
