package api

import (
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/kafka/mirrorwire"
)

// maxProducePartitions bounds the partitions of one Produce request. An entry can be as small as six bytes on the wire.
const maxProducePartitions = 50_000

// produceRequest is a Produce request of any version. Its records and transactional id alias the frame, so they are
// valid only while produceHandler.produce runs.
type produceRequest struct {
	acks       int16
	timeoutMs  int32
	topics     []produceTopic
	partitions []producePartition // of all topics, in the request's order

	transactionalID []byte // used only for transactional batches
}

type produceTopic struct {
	name  string    // v0 to v12
	id    uuid.UUID // v13
	count int       // number of partitions
}

// decodeProduce decodes a Produce request's body. Trailing bytes are ignored, as in Kafka.
func decodeProduce(body []byte, version int16) (*produceRequest, error) {
	r := wireReader{src: body, flexible: version >= 9}
	req := &produceRequest{}
	if version >= 3 {
		req.transactionalID, _ = r.string()
	}
	req.acks = r.int16()
	req.timeoutMs = r.int32()
	topics := r.array(2)
	if topics > maxProducePartitions {
		return nil, fmt.Errorf("%w: %d topics, at most %d are allowed", errMalformed, topics, maxProducePartitions)
	}
	req.topics = make([]produceTopic, 0, topics)
	for ; topics > 0 && !r.failed; topics-- {
		if err := req.decodeTopic(&r, version); err != nil {
			return nil, err
		}
	}
	r.tags()
	if r.failed {
		return nil, errMalformed
	}
	return req, nil
}

func (req *produceRequest) decodeTopic(r *wireReader, version int16) error {
	var t produceTopic
	if version >= 13 {
		t.id = r.uuid()
	} else {
		name, null := r.string()
		if null {
			return fmt.Errorf("%w: a topic name is null", errMalformed)
		}
		t.name = string(name)
	}
	t.count = r.array(5)
	if len(req.partitions)+t.count > maxProducePartitions {
		return fmt.Errorf("%w: more than %d partitions", errMalformed, maxProducePartitions)
	}

	req.partitions = slices.Grow(req.partitions, max(t.count, 0))
	for i := 0; i < t.count && !r.failed; i++ {
		p := producePartition{index: r.int32(), records: r.bytes(), topic: len(req.topics)}
		if value, found := r.tagged(mirrorwire.Tag); found {
			offsets, valid := mirrorwire.Decode(value)
			if !valid {
				return fmt.Errorf("%w: partition %d has an invalid range of offsets", errMalformed, p.index)
			}
			p.offsets = &offsets
		}
		req.partitions = append(req.partitions, p)
	}
	r.tags()
	req.topics = append(req.topics, t)
	return nil
}
