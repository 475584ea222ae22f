package api

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
)

// A transaction must abort if Redis may have lost part of it. No single error code makes every client abort and carry
// on, so these functions choose one for each request.

// interruptedCommit returns the error for EndTxn. Clients without TRANSACTION_ABORTABLE abort and raise their epoch
// after UNKNOWN_PRODUCER_ID (KIP-360). Kafka Streams stops after either, but recovers from being fenced. It names each
// producer after its thread.
func interruptedCommit(c *call) error {
	switch {
	case strings.Contains(c.req.ClientID, "-StreamThread-"):
		return refuse(kerr.ProducerFenced, "%v", txn.ErrInterrupted)
	case c.version() >= 4:
		return txn.ErrInterrupted
	}
	return refuse(kerr.UnknownProducerID, "%v", txn.ErrInterrupted)
}

// interruptedProduce returns the error for a batch whose predecessors are lost. Java can retry UNKNOWN_PRODUCER_ID until
// its delivery timeout, so it gets the error of a transaction that has timed out, which is fatal to librdkafka.
func interruptedProduce(c *call) error {
	if c.req.Conn.Java.Load() {
		return refuse(kerr.InvalidProducerEpoch, "%v", txn.ErrInterrupted)
	}
	return refuse(kerr.UnknownProducerID, "%v", txn.ErrInterrupted)
}
