package kafkaadmin

import "github.com/twmb/franz-go/pkg/kgo"

// MaxFrameBytes is the largest request or response that kgo allows.
const MaxFrameBytes = 1 << 30

// LargeFrames returns the options with which a client can send and fetch any batch. By default, kgo stops at 100 MiB.
func LargeFrames() []kgo.Opt {
	return []kgo.Opt{kgo.BrokerMaxWriteBytes(MaxFrameBytes), kgo.BrokerMaxReadBytes(MaxFrameBytes)}
}
