package partition

import (
	"errors"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// sequences plays one producer's batches of one record against a partition's state.
type sequences struct {
	producerState
	t   *testing.T
	now time.Duration
}

func (s *sequences) batch(sequence int32) *pendingBatch {
	return &pendingBatch{batch: &batch.Batch{ProducerID: 7, BaseSequence: sequence, Count: 1}, began: s.now}
}

func (s *sequences) send(sequence int32, want error) {
	s.t.Helper()
	pb, staged := s.batch(sequence), map[int64]*producer{}
	err := s.check(pb, staged).err
	switch {
	case !errors.Is(err, want):
		s.t.Fatalf("sequence %d: got %v, want %v", sequence, err, want)
	case errors.Is(err, errGapUnconfirmed):
		s.failed(pb, err)
	case err == nil:
		s.stage(staged, 7).add(pb.batch, int64(sequence), 0, 0)
		s.commit(staged)
	}
}

func TestAGapBehindAnyRefusalIsRetriable(t *testing.T) {
	for _, refusal := range []error{ErrFull, ErrDiskFull, ErrTimeout, ErrNotLeader, ErrNotEnoughReplicas, ErrRemoteUnavailable} {
		s := sequences{producerState: newProducerState(10), t: t}
		for first := int32(0); first < 4; first += 2 { // The producer is unknown at first.
			s.failed(s.batch(first), refusal)
			s.send(first+1, refusal)
			s.send(first, nil)
			s.send(first+1, nil)
		}
		s.send(9, ErrOutOfOrderSequence)
	}
}

func TestASecondRefusalOutlastsTheFirst(t *testing.T) {
	s := sequences{producerState: newProducerState(10), t: t}
	s.send(0, nil)
	s.failed(s.batch(0), ErrNotEnoughReplicasAfter)
	s.failed(s.batch(2), ErrTimeout)
	s.send(1, nil)
	s.send(3, ErrNotEnoughReplicasAfter)
}

func TestAGapLongAfterARefusalIsAnErrorOnlyIfItReturns(t *testing.T) {
	s := sequences{producerState: newProducerState(10), t: t}
	s.send(0, nil)
	s.failed(s.batch(1), ErrFull)
	s.now += failureTTL
	s.send(2, ErrNotLeader)
	s.send(2, ErrOutOfOrderSequence)
}

func TestATransactionCannotTakeInOneThatItsCoordinatorForgot(t *testing.T) {
	forgotten := txnState{serial: 1, open: true}
	next := &pendingBatch{batch: &batch.Batch{Transactional: true}, opt: AppendOptions{TxnSerial: 2}}
	if err := forgotten.checkBatch(next, false); !errors.Is(err, ErrTxnInterrupted) {
		t.Errorf("got %v", err)
	}
}

func TestACommitMarkerDoesNotOutlastItsServer(t *testing.T) {
	before, after := redisio.Identity{RunID: "a"}, redisio.Identity{RunID: "b"}
	marker := &pendingBatch{server: &before}
	if same, other := marker.checkServer(before), marker.checkServer(after); same != nil || !errors.Is(other, ErrNotLeader) {
		t.Errorf("got %v on the same server, and %v on another", same, other)
	}
}
