package console

import (
	"math"
	"net/http"
	"strconv"
	"time"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/quota"
)

// maxChargedTime bounds what a look-up counts toward request_percentage, as for a Kafka request.
const maxChargedTime = 100 * time.Millisecond

// lookupUsage charges a look-up to the caller's quotas, as a fetch of the console would be.
type lookupUsage struct {
	fetch, request *quota.Meter // nil without such a quota
	began          time.Time
	bytes          int
}

func (q *request) meters() *lookupUsage {
	client := quota.Client{User: security.CallerFrom(q.ctx).Principal.Name(), ID: ClientID}
	return &lookupUsage{
		fetch: q.Quotas.Meter(client, quota.Fetch), request: q.Quotas.Meter(client, quota.Request), began: time.Now(),
	}
}

// admit refuses a caller who is above a quota. Delaying the response instead would not restrain one with many connections.
func (u *lookupUsage) admit(w http.ResponseWriter) error {
	for _, meter := range []*quota.Meter{u.fetch, u.request} {
		if meter == nil {
			continue
		}
		if wait := meter.Record(0, u.began); wait > 0 {
			seconds := int(math.Ceil(wait.Seconds()))
			w.Header().Set("Retry-After", strconv.Itoa(seconds))
			return failure(http.StatusTooManyRequests, "the quota %s is exceeded: try again in %d s", meter.Kind(), seconds)
		}
	}
	return nil
}

func (u *lookupUsage) record() {
	now := time.Now()
	if u.fetch != nil {
		u.fetch.Record(float64(u.bytes), now)
	}
	if u.request != nil {
		u.request.Record(min(now.Sub(u.began), maxChargedTime).Seconds(), now)
	}
}
