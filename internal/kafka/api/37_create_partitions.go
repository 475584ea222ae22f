package api

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// CreatePartitions (key 37), versions 0 to 3 (KIP-195).

func (h *topicHandler) createPartitions(c *call, req *kmsg.CreatePartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	duplicates := repeated(req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) string { return t.Topic })
	reported := map[string]bool{}
	for i := range req.Topics {
		t := &req.Topics[i]
		var err error
		if duplicates[t.Topic] {
			if reported[t.Topic] {
				continue
			}
			reported[t.Topic] = true
			err = refuse(kerr.InvalidRequest, "Duplicate topic name.")
		} else if err = c.authorize(acl.Topic, t.Topic); err == nil {
			err = h.addPartitions(c, t, req.ValidateOnly)
		}
		r := kmsg.NewCreatePartitionsResponseTopic()
		r.Topic = t.Topic
		r.ErrorCode, r.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Topics = append(resp.Topics, r)
	}
	return resp
}

func (h *topicHandler) addPartitions(c *call, t *kmsg.CreatePartitionsRequestTopic, validateOnly bool) error {
	return h.editor.alterTopic(c.ctx, t.Topic, validateOnly, func(cur *metadata.Topic) (int32, map[string]string, error) {
		if err := c.checkWriter(cur); err != nil {
			return 0, nil, err
		}

		switch {
		case t.Count == cur.Partitions:
			return 0, nil, refuse(kerr.InvalidPartitions, "Topic already has %d partition(s).", cur.Partitions)
		case t.Count < cur.Partitions:
			return 0, nil, refuse(kerr.InvalidPartitions,
				"The topic %s currently has %d partition(s); %d would not be an increase.",
				t.Topic, cur.Partitions, t.Count)
		}
		added := t.Count - cur.Partitions
		if err := h.editor.checkPartitions(t.Count, added); err != nil {
			return 0, nil, err
		}
		if t.Assignment == nil {
			return t.Count, cur.Configs, nil
		}
		if len(t.Assignment) != int(added) {
			return 0, nil, refuse(kerr.InvalidReplicaAssignment,
				"Attempted to add %d additional partition(s), but only %d assignment(s) were specified.",
				added, len(t.Assignment))
		}
		for i := range t.Assignment {
			if err := h.brokers.checkAssignment(t.Assignment[i].Replicas); err != nil {
				return 0, nil, err
			}
		}
		return t.Count, cur.Configs, nil
	})
}
