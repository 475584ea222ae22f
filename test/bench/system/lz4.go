package system

import "maps"

// LZ4Suffix ends the name of a system whose brokers compress batches.
const LZ4Suffix = "-lz4"

// LZ4 is another system with topics whose batches the brokers compress.
type LZ4 struct {
	System
	Setting string // the topic setting that selects the codec
}

// Name implements System.
func (l LZ4) Name() string { return l.System.Name() + LZ4Suffix }

// TopicSettings implements System.
func (l LZ4) TopicSettings() map[string]*string {
	settings := map[string]*string{l.Setting: new("lz4")}
	maps.Copy(settings, l.System.TopicSettings())
	return settings
}
