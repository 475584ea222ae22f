package api

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/audit"
)

// changesFunc records what a request has changed, with one entry for each object. It runs before the response is sent,
// and takes the outcomes from it.
type changesFunc func(c *call, req kmsg.Request, resp kmsg.Response)

// audited adapts a function for one type of request.
func audited[Q kmsg.Request, R kmsg.Response](record func(*call, Q, R)) changesFunc {
	return func(c *call, req kmsg.Request, resp kmsg.Response) { record(c, req.(Q), resp.(R)) }
}

func (c *call) auditChanges(req kmsg.Request, resp kmsg.Response) {
	if c.route.changes != nil && c.audit != nil {
		c.route.changes(c, req, resp)
	}
}

// origin begins an entry about the request.
func (c *call) origin() audit.Entry {
	return audit.By(c.req.Conn.Caller, c.route.name).With("client_id", c.req.ClientID)
}

// change begins an entry about one object of the request.
func (c *call) change(action, objectType, object string) audit.Entry {
	return c.origin().Changed(action, objectType, object)
}

// record writes an entry with the outcome of an error code.
func (c *call) record(e audit.Entry, code int16) { recordOutcome(c.audit, e, code) }

// recordOutcome leaves out what the ACLs have denied, because the authorizer has recorded that.
func recordOutcome(log *audit.Log, e audit.Entry, code int16) {
	switch code {
	case 0:
		log.Record(e)
	case kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code:
	default:
		log.Record(e.FailedWith(kerr.TypedErrorForCode(code).Message))
	}
}

// partitionOutcomes collects the partitions of one topic by their error codes.
type partitionOutcomes map[int16][]string

func (o partitionOutcomes) add(partition int32, code int16) {
	o[code] = append(o[code], strconv.Itoa(int(partition)))
}

func (o partitionOutcomes) addOffset(partition int32, offset int64, code int16) {
	o[code] = append(o[code], strconv.Itoa(int(partition))+":"+strconv.FormatInt(offset, 10))
}

// recordPartitions writes an entry for each outcome, with its partitions in the named detail.
func (c *call) recordPartitions(e audit.Entry, detail string, outcomes partitionOutcomes) {
	for _, code := range slices.Sorted(maps.Keys(outcomes)) {
		c.record(e.With(detail, strings.Join(outcomes[code], ",")), code)
	}
}
