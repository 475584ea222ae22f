package api

import (
	"sync/atomic"
	"time"

	"github.com/korvet-io/korvet/internal/kafka/batchlimit"
	"github.com/korvet-io/korvet/internal/kafka/retryorder"
)

// produceHandler serves Produce.
type produceHandler struct {
	logs      Logs
	tier      Tier
	txns      Transactions
	validator Validator
	now       func() time.Time
	metrics   Metrics

	lookup    *topicLookup
	batches   *batchChecker
	redirects *redirector
	failures  *failureReporter
	throttle  *throttler
	limits    *batchlimit.Policy

	maxDecompressedBytes   int
	explicitProduceTimeout bool
	inlineBatches          bool

	inlined  inlinePartitions
	order    *retryorder.Guard
	inflated *sizeBudget // decompressed records that wait to be appended

	lastUnsafe atomic.Pointer[UnsafeProduce]
}

func newProduceHandler(d *Deps, s *Settings, shared *collaborators) *produceHandler {
	return &produceHandler{
		logs:      d.Logs,
		tier:      d.Tier,
		txns:      d.Txns,
		validator: d.Validator,
		now:       d.Now,
		metrics:   d.Metrics,

		lookup:    shared.lookup,
		batches:   shared.batches,
		redirects: shared.redirects,
		failures:  shared.failures,
		throttle:  shared.throttle,
		limits:    shared.limits,

		maxDecompressedBytes:   s.MaxDecompressedBytes,
		explicitProduceTimeout: s.ExplicitProduceTimeout,
		inlineBatches:          s.InlineBatches,

		order:    retryorder.NewGuard(s.RetryOrderBytes, s.Batches.Largest()),
		inflated: newSizeBudget(s.MaxDecompressedBytes, smallInflated),
	}
}
