package api

import "time"

// UnsafeProduce is a batch whose producer could lose or duplicate it, because it lacks acks=all or idempotence.
type UnsafeProduce struct {
	Topic string
	At    time.Time
}

// LastUnsafeProduce returns a batch of the last second in which there was one, or the zero value.
func (a *API) LastUnsafeProduce() UnsafeProduce {
	if last := a.handlers.produce.lastUnsafe.Load(); last != nil {
		return *last
	}
	return UnsafeProduce{}
}

// noteUnsafe allocates at most once a second, since it runs for every batch.
func (p *produceCall) noteUnsafe(topic string, producerID int64) {
	if p.acks == -1 && producerID >= 0 {
		return
	}

	last := p.handler.lastUnsafe.Load()
	if last == nil || p.began.Sub(last.At) >= time.Second {
		p.handler.lastUnsafe.Store(&UnsafeProduce{Topic: topic, At: p.began})
	}
}
