package redisstream

import "github.com/korvet-io/korvet/internal/record/epoch"

// KnownLog is the part of a log that a process has acknowledged or served. Its offsets must never be given to other
// records.
type KnownLog struct {
	Start, End int64
	Epochs     epoch.History
}

// comparison is how a stored log relates to a KnownLog.
type comparison struct {
	// reserved is the offset that the log must reach before it takes new records. A fence keeps it as the start of the
	// newest leader epoch, so it outlives the process that knew it.
	reserved int64
	forked   bool // the log has other records at known offsets, from fork on
	fork     int64
	prefix   bool          // the log lacks only the known log's end
	epochs   epoch.History // to store for that end
}

// compare compares the log in Redis, as the remote tier extends it, with the known one.
func (k *KnownLog) compare(log epoch.History, end int64, remote *RemoteLog) comparison {
	c := comparison{reserved: k.End}
	if len(log) > 0 {
		c.reserved = max(c.reserved, log[len(log)-1].Start)
	}
	if remote != nil {
		end = remote.End
		if len(remote.Epochs) > 0 {
			log = remote.Epochs
		}
	}
	c.fork = epoch.Fork(log, end, k.Epochs, k.End)
	c.forked = c.fork < min(end, k.End)
	c.prefix = !c.forked && end < k.End
	if !c.prefix {
		return c
	}
	for _, e := range k.Epochs.Below(k.End) {
		if e.Start >= end || e.Epoch > log.Newest() {
			c.epochs = append(c.epochs, e)
		}
	}
	for _, e := range log {
		if e.Start >= end && e.Epoch > k.Epochs.Newest() { // another broker has led the short log, and appended nothing
			c.epochs = append(c.epochs, epoch.Epoch{Epoch: e.Epoch, Start: c.reserved})
		}
	}
	return c
}
