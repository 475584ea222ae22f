package demo

import (
	"context"
	"fmt"
	"time"
)

const (
	plainInterval = time.Second
	drawInterval  = 500 * time.Millisecond
	history       = 40 // rates in the sparkline
	sampleTimeout = time.Second
)

// show prints or draws a sample at regular intervals until ctx ends.
func (r *run) show(ctx context.Context) {
	interval := plainInterval
	if r.opt.Terminal != nil {
		interval = drawInterval
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	previous := Sample{}
	var printer queryPrinter
	for {
		s := r.sample(ctx, previous)
		switch {
		case r.opt.Terminal != nil:
			_, rows := r.opt.Terminal.Size()
			r.opt.Terminal.Show(lines(r.opt.Endpoints, s, rows))
		case previous.Elapsed > 0: // rates need two samples
			fmt.Fprintln(r.opt.Out, plain(s))
			printer.print(r.opt.Out, s.query)
		}
		previous = s
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// sample collects the current figures. Rates cover the time since the previous sample.
func (r *run) sample(ctx context.Context, previous Sample) Sample {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	s := Sample{
		Elapsed:      max(r.opt.Now().Sub(r.started), 1),
		In:           r.acked.Load(),
		Out:          r.read.total(),
		Failed:       r.failed.Load(),
		Partitions:   make([]Partition, Partitions),
		GroupState:   previous.GroupState,
		ratesHistory: previous.ratesHistory,
	}
	if seconds := (s.Elapsed - previous.Elapsed).Seconds(); previous.Elapsed > 0 && seconds > 0 {
		s.InRate = float64(s.In-previous.In) / seconds
		s.OutRate = float64(s.Out-previous.Out) / seconds
		s.ratesHistory = append(s.ratesHistory, s.InRate)
		s.ratesHistory = s.ratesHistory[max(0, len(s.ratesHistory)-history):]
	}
	p := r.latency.percentiles(0.5, 0.99)
	s.P50, s.P99 = p[0], p[1]
	r.latency.next()
	var err error
	s.RedisMemory, err = r.opt.Memory(ctx)
	if err != nil {
		s.RedisMemory = -1
	}
	copy(s.Partitions, previous.Partitions)
	r.sampleGroup(ctx, &s)
	r.sampleOffsets(ctx, &s)
	s.Tier, err = r.opt.Tier(ctx)
	if err != nil {
		s.Tier = previous.Tier
	}
	s.Tier.Codec = r.codec
	s.Tier.L0Bytes = r.opt.L0Bytes()
	if r.query != nil {
		s.query = r.query.latest()
	}
	r.mu.Lock()
	s.LastEvent, s.LastProblem = r.lastEvent, r.lastProblem
	r.mu.Unlock()
	return s
}

// sampleOffsets fills in the log start and end offsets. If a request fails, the previous sample's values remain.
func (r *run) sampleOffsets(ctx context.Context, s *Sample) {
	ends, err := r.admin.ListEndOffsets(ctx, Topic)
	if err != nil {
		return
	}
	starts, err := r.admin.ListStartOffsets(ctx, Topic)
	if err != nil {
		return
	}
	for i := range s.Partitions {
		if end, ok := ends.Lookup(Topic, int32(i)); ok && end.Err == nil {
			s.Partitions[i].End = end.Offset
		}
		if start, ok := starts.Lookup(Topic, int32(i)); ok && start.Err == nil {
			s.Partitions[i].Start = start.Offset
		}
	}
}
