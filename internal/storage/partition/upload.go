package partition

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/l0/l0ref"
)

// L0 stores and reads the batches of shared topics. It is safe for concurrent use.
type L0 interface {
	// Upload does not block. It calls Done exactly once, within a bounded time, and in any order.
	Upload(l0.Upload)
	l0ref.Source
}

// Route is how a batch of the shared layout reaches the log. Batches keep their order of arrival on any mix of routes.
type Route int

const (
	Uploaded      Route = iota // in the next L0 object
	UploadedEarly              // the same, without waiting for the whole flush interval
	Inline                     // in Redis, as in the batch layout, until it is copied
)

var errNoL0 = errors.New("the shared layout needs korvet.storage.remote.path on every broker")

// noL0 is the L0 of a broker without a remote tier.
type noL0 struct{}

func (noL0) Upload(u l0.Upload)                                  { u.Done(l0ref.Ref{}, errNoL0) }
func (noL0) Read(context.Context, []l0ref.Ref) ([][]byte, error) { return nil, errNoL0 }

// upload is the state of a batch of the shared layout. The batch joins the queue on arrival and waits there for its
// PUT, so references keep the order of arrival although uploads finish in any order. It is guarded by Partition.mu.
type upload struct {
	done bool
	ref  l0ref.Ref
	err  error
}

func (pb *pendingBatch) uploading() bool { return pb.upload != nil && !pb.upload.done }

// failure returns the batch's refusal, or the error of its upload.
func (pb *pendingBatch) failure() error {
	if pb.upload == nil {
		return pb.opt.Refusal
	}
	return pb.upload.err
}

// onlyUploading reports that nothing can happen until a PUT ends, so the queue needs no ticks meanwhile.
func (q *appendQueue) onlyUploading() bool {
	return q.inFlight == nil && q.unresolved == nil && len(q.waiting) > 0 && q.waiting[0].uploading()
}

// startUpload sends a waiting batch to L0.
func (p *Partition) startUpload(pb *pendingBatch, now time.Duration, fx *effects) {
	*pb.upload = upload{}
	held := pb.opt.Buffer.Retain() // the batch may fail, and be released, during its PUT
	u := l0.Upload{
		Topic: p.ref.Topic, Partition: p.ref.Partition, Raw: pb.batch.Raw, Early: pb.opt.Route == UploadedEarly,
		Done: func(ref l0ref.Ref, err error) {
			held.Release()
			p.onUploaded(pb, now, ref, err)
		},
	}
	if p.leader.phase == leading { // a second upload may take as long as the batch has waited so far
		u.AppendMs = p.leader.term.nextMs(now) + uint64((now - pb.began).Milliseconds())
	}
	fx.uploads = append(fx.uploads, u)
}

// onUploaded records the outcome of a PUT. A failure is reported when the batch reaches the head of the queue.
func (p *Partition) onUploaded(pb *pendingBatch, began time.Duration, ref l0ref.Ref, err error) {
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrRemoteUnavailable, err)
	}
	now := p.env.now()
	var fx effects
	p.mu.Lock()
	ref.MaxTimestamp, ref.LogAppendTime = pb.batch.MaxTimestamp, pb.opt.LogAppendTime
	*pb.upload = upload{done: true, ref: ref, err: err}
	if pb.deadline > 0 { // uploads have their own timeout
		pb.deadline += now - began
	}
	p.advance(now, &fx)
	p.mu.Unlock()
	p.env.schedule(p)
	p.run(&fx)
}

// awaitsUpload reports whether the queue's head cannot be appended yet. Batches whose epoch has passed its deadline are
// uploaded again, since the collector may delete their object.
func (p *Partition) awaitsUpload(now time.Duration, fx *effects) bool {
	head := p.queue.waiting[0]
	ms := p.leader.term.nextMs(now)
	if head.pastEpoch(ms) {
		for _, pb := range p.queue.waiting {
			if pb.pastEpoch(ms) {
				p.startUpload(pb, now, fx)
			}
		}
	}
	return head.uploading()
}

// pastEpoch reports whether the batch has a reference that must not be appended at time ms.
func (pb *pendingBatch) pastEpoch(ms uint64) bool {
	u := pb.upload
	return u != nil && u.done && u.err == nil && ms >= u.ref.Object.UploadEpoch.Deadline()
}

// waitsFor reports whether a batch must be left for a later group. A failed one waits for the outcome of earlier
// batches.
func (g *appendGroup) waitsFor(pb *pendingBatch) bool {
	failsBehindOthers := len(g.items) > 0 && pb.failure() != nil
	return pb.uploading() || pb.pastEpoch(g.append.Ms) || failsBehindOthers
}
