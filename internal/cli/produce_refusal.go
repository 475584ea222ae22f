package cli

import (
	"errors"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// lastRefusal keeps the broker's last error for a batch. kgo retries such errors, and shows them only to its logger.
type lastRefusal struct{ atomic.Pointer[kerr.Error] }

func (*lastRefusal) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (l *lastRefusal) Log(_ kgo.LogLevel, _ string, keysAndValues ...any) {
	for _, v := range keysAndValues {
		err, _ := v.(error)
		if refusal, ok := errors.AsType[*kerr.Error](err); ok {
			l.Store(refusal)
		}
	}
}

// explain returns a clause that names the error, or "" if there was none.
func (l *lastRefusal) explain() string {
	switch refusal := l.Load(); refusal {
	case nil:
		return ""
	case kerr.NotEnoughReplicas, kerr.NotEnoughReplicasAfterAppend:
		return " (" + refusal.Message + ": too few of Redis's replicas are in sync; 'korvet doctor' lists them)"
	default:
		return " (its last error was " + refusal.Message + ")"
	}
}
