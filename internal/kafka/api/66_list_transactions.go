package api

import (
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/util/pointer"
)

// ListTransactions (key 66), versions 0 to 2 (KIP-664). v1 filters by duration (KIP-994), and v2 by a pattern of ids
// (KIP-1152).

// maxIDPattern bounds the bytes of a pattern, which is matched against every id.
const maxIDPattern = 4096

func (h *transactionHandler) listTransactions(c *call, req *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := kmsg.NewPtrListTransactionsResponse()
	matches, err := idMatcher(pointer.OrZero(req.TransactionalIDPattern))
	if err != nil {
		resp.ErrorCode = errorCode(err)
		return resp
	}
	states := map[string]bool{}
	for _, state := range distinct(req.StateFilters) {
		states[state] = true
		if !slices.Contains(transactionStates(), state) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, state)
		}
	}
	list, err := h.txns.Coordinator.List(c.ctx, func(id string) bool {
		return c.allowed(acl.TransactionalID, id) && matches(id)
	})
	if err != nil {
		h.failures.groupFailed(c, "list_transactions", err)
		// Java's admin client retries no other error of this request
		resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		return resp
	}
	slices.Sort(req.ProducerIDFilters)
	nowMs := h.now().UnixMilli()
	for _, l := range list {
		switch _, named := slices.BinarySearch(req.ProducerIDFilters, l.ProducerID); {
		case len(req.ProducerIDFilters) > 0 && !named:
		case len(states) > 0 && !states[string(l.Phase)]:
		case req.DurationFilterMillis >= 0 && nowMs-l.StartMs <= req.DurationFilterMillis:
		default:
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: l.ID, ProducerID: l.ProducerID, TransactionState: string(l.Phase),
			})
		}
	}
	return resp
}

// idMatcher returns a test of whether a pattern matches a whole id. The empty pattern matches all.
func idMatcher(pattern string) (func(id string) bool, error) {
	if len(pattern) > maxIDPattern {
		return nil, kerr.InvalidRegularExpression
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, kerr.InvalidRegularExpression
	}
	re.Longest()
	return func(id string) bool { return pattern == "" || re.FindString(id) == id }, nil
}

// transactionStates are the states that Kafka knows.
func transactionStates() []string {
	return []string{
		"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence",
		"Dead",
	}
}
