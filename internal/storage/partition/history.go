package partition

import (
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// history is the part of a log that this process has acknowledged or served. Unlike logState it survives a change of
// leader or Redis server, and so shows whether Redis has lost records. It is guarded by Partition.mu.
type history struct {
	redisstream.KnownLog
	server  redisio.Identity // that is known to have all of it
	options AppendOptions    // of the last batch: how the topic's records are stored
}

// extend takes in a log whose records below end have been acknowledged or served.
func (h *history) extend(log *logState, end int64) {
	if end >= h.End && end > 0 {
		h.KnownLog = redisstream.KnownLog{Start: log.logStart, End: end, Epochs: log.epochs, Trim: h.Trim}
	}
}

// noteTrim takes in a DeleteRecords, so that a fence can repeat it on a Redis that has lost it.
func (h *history) noteTrim(offset int64, epoch int32) {
	if offset >= h.Trim.Offset || epoch != h.Trim.Epoch {
		h.Trim = redisstream.KnownTrim{Offset: offset, Epoch: epoch}
	}
}

// noteOptions keeps what a repair needs of a batch's options. A repair uses no dictionary and no L0 object, since Redis
// may have forgotten them.
func (h *history) noteOptions(opt *AppendOptions) {
	h.options = AppendOptions{Layout: opt.Layout, Values: Values{Codec: opt.Values.Codec}}
}

// knownLogLocked brings the history up to date and returns it. That of a mirror is empty, because its source fills in
// what Redis has lost.
func (p *Partition) knownLogLocked() redisstream.KnownLog {
	if p.env.topics.Mirrored(p.ref) {
		return redisstream.KnownLog{}
	}
	p.history.extend(&p.log, max(p.log.high, p.replication.acknowledged))
	return p.history.KnownLog
}
