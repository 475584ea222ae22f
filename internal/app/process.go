package app

import (
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metrics"
	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/internal/security/audit"
	"github.com/korvet-io/korvet/internal/storage/pressure"
	"github.com/korvet-io/korvet/internal/util/yield"
)

// process is what all components of one running broker share. Its settings do not change once Start has returned.
type process struct {
	opt     Options
	cfg     config.Config
	log     *slog.Logger
	metrics *metrics.Metrics
	audit   *audit.Log
	disk    *pressure.Disk  // of the child Redis; nil without one
	member  *peers.Node     // nil unless the child Redis is one of a replicated cluster
	turns   *datafile.Turns // limits concurrent encoding and decoding of data files
	yielder *yield.Yielder
	state   readiness

	childLoad    loadProgress
	externalLoad loadProgress
	lastScrape   atomic.Pointer[time.Time] // of /metrics

	running sync.WaitGroup // the background goroutines
	failed  chan error     // receives the fatal error; capacity 1
}

func newProcess(o Options) (*process, error) {
	yielder, err := yield.New()
	if err != nil {
		return nil, err
	}

	p := &process{opt: o, cfg: *o.Config, log: o.Log, yielder: yielder, failed: make(chan error, 1)}
	processors := runtime.GOMAXPROCS(0)
	if o.Config.Broker.Enabled { // leave one processor for serving clients
		p.turns = datafile.NewTurns(max(1, processors-1), yielder.Yield)
	} else {
		p.turns = datafile.NewTurns(processors, func() {})
	}
	return p, nil
}

// fail reports a fatal error through Broker.Failed.
func (p *process) fail(err error) {
	select {
	case p.failed <- err:
	default: // only the first error is kept
	}
}

// workerLog returns a logger for background work, which retries a failure as often as once a second for each topic.
func (p *process) workerLog() *slog.Logger {
	return limitRepeats(p.log.With(componentKey, "worker"))
}

// createdBy names this program in what it stores.
func (p *process) createdBy() string { return "korvet " + p.opt.Version }
