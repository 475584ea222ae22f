package partition

import (
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// rollRequest measures or seals the open segment.
type rollRequest struct {
	redisstream.RollRequest
	conn redisio.Conn
	step rollStep
}

// indexMove moves time index entries from the state hash to a sealed segment.
type indexMove struct {
	conn    redisio.Conn
	token   string
	segment int64
	offsets []int64
}

// rollFirst reports whether the next batch must wait for the open segment to be measured or sealed, and starts that.
func (p *Partition) rollFirst(now time.Duration, fx *effects) bool {
	term := &p.leader.term
	step := p.roller.next(p.queue.waiting[0], term.nextMs(now), now)
	if step == rollMeasure || step == rollSeal {
		q := redisstream.RollRequest{
			TopicID: p.topicID, Token: term.token, Open: p.roller.number, Bytes: p.roller.memory,
		}
		q.MaxTimestamp, q.TailTimestamp = p.times.summarize(p.log.sealedEnd())
		fx.roll = &rollRequest{q, term.conn, step}
	}
	return step != rollNone
}

func (p *Partition) sendRoll(q *rollRequest) {
	if q.step == rollSeal {
		redisstream.Roll(q.conn, p.keys, q.RollRequest, func(sealed redisstream.Segment, rolled bool, err error) {
			p.onRollReply(q, err, func(fx *effects) { p.applyRoll(q, sealed, rolled, fx) })
		})
		return
	}
	redisstream.MeasureOpenSegment(q.conn, p.keys, func(w redisstream.OpenSegmentSize, err error) {
		p.onRollReply(q, err, func(fx *effects) {
			p.roller.measured(w)
			p.raiseStart(w.LogStart, fx)
			if !p.log.isOpen(w.Open) { // the worker sealed a segment
				fx.readRegistry = q.conn
			}
		})
	})
}

// onRollReply applies a successful reply and lets appends continue. Replies from an earlier term are ignored.
func (p *Partition) onRollReply(q *rollRequest, err error, apply func(*effects)) {
	now := p.env.now()
	var fx effects
	p.mu.Lock()
	if p.leader.term.token != q.Token {
		p.mu.Unlock()
		return
	}
	p.roller.busy = false
	switch {
	case p.leader.phase == closed:
	case err == nil:
		apply(&fx)
	default:
		if refused := p.roller.failed(err, now); refused != nil {
			p.logger.Warn("redis refused to measure or seal the open segment: trying again", "err", refused)
		}
	}
	p.advance(now, &fx)
	p.mu.Unlock()
	p.run(&fx)
}

func (p *Partition) applyRoll(q *rollRequest, sealed redisstream.Segment, rolled bool, fx *effects) {
	if !rolled { // all its entries were trimmed
		p.roller.opened(q.Open)
		return
	}
	p.roller.opened(sealed.Number + 1)
	p.cache.sealed(sealed.Number, sealed.Base > max(p.log.sealedEnd(), p.log.localStart()))
	fx.moveIndex = &indexMove{q.conn, q.Token, sealed.Number, p.times.offsets(p.log.sealedEnd(), sealed.Last)}
	if q.TailTimestamp != nil { // the roll wrote this entry itself
		p.times.close(sealed.Last)
	}
	if p.log.isOpen(sealed.Number) {
		p.log.addSegment(sealed)
	} else {
		fx.readRegistry = q.conn
	}
	p.logger.Debug("segment sealed",
		"segment", sealed.Number, "base", sealed.Base, "last", sealed.Last, "bytes", sealed.Bytes)
}

// readRegistry catches up with the segments that the worker has sealed or dropped.
func (p *Partition) readRegistry(c redisio.Conn) {
	redisstream.ReadRegistry(c, p.keys, func(registry redisstream.PartitionStatus, err error) {
		if err != nil {
			return // a reader that finds a gap reloads it
		}
		var fx effects
		p.mu.Lock()
		if p.leader.term.conn == c && p.log.known {
			p.log.setRegistry(&registry)
			p.raiseStart(registry.LogStart, &fx)
			fx.staleFields = append(fx.staleFields, p.times.dropBefore(p.log.localStartOffset)...)
		}
		p.mu.Unlock()
		p.run(&fx)
	})
}
