package loader

import (
	"regexp"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// retriedBatch finds the name of an error in kgo's summary of a produce response.
var retriedBatch = regexp.MustCompile(`retrying@-?\d+,\d+\(([A-Z_]+):`)

// lastRefusal keeps the broker's last error for a batch. kgo retries such errors, and shows them only in its debug log,
// which is therefore on while the producer is stalled.
type lastRefusal struct {
	stalled atomic.Bool
	name    atomic.Pointer[string]
}

func (l *lastRefusal) Level() kgo.LogLevel {
	if l.stalled.Load() {
		return kgo.LogLevelDebug
	}
	return kgo.LogLevelNone
}

func (l *lastRefusal) Log(_ kgo.LogLevel, _ string, keysAndValues ...any) {
	for _, v := range keysAndValues {
		text, _ := v.(string)
		if match := retriedBatch.FindStringSubmatch(text); match != nil {
			l.name.Store(&match[1])
		}
	}
}

func (l *lastRefusal) reset() {
	l.stalled.Store(false)
	l.name.Store(nil)
}

// explain returns a clause that names the error, or "" if there was none.
func (l *lastRefusal) explain() string {
	switch name := l.name.Load(); {
	case name == nil:
		return ""
	case strings.HasPrefix(*name, kerr.NotEnoughReplicas.Message):
		return " (" + *name + ": too few of Redis's replicas are in sync; 'korvet doctor' lists them)"
	default:
		return " (its last error was " + *name + ")"
	}
}
