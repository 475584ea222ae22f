package consumer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// outageWarning warns once per outage of a broker, which would otherwise look like a topic without new records.
type outageWarning struct {
	warn    func(string)
	enabled atomic.Bool
	down    sync.Map // by address
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *outageWarning) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
	failed, ok := errors.AsType[*net.OpError](err)
	if !ok || failed.Op != "dial" || errors.Is(err, context.Canceled) || !w.enabled.Load() {
		w.down.Delete(address)
	} else if _, known := w.down.Swap(address, true); !known {
		w.warn(fmt.Sprintf("cannot reach the broker at %s, retrying: %v", address, failed.Err))
	}
}
