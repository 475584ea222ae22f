package api

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// DeleteTopics (key 20), versions 0 to 6.
//
// v6 accepts names or ids (KIP-516). The response is sent once the deletion is committed and no broker serves the
// topic. Records are removed in the background, and a new topic of the same name never sees them. Version 0, which
// Kafka 4 dropped, is kept for old clients.

func (h *topicHandler) deleteTopics(c *call, req *kmsg.DeleteTopicsRequest) kmsg.Response {
	resp := kmsg.NewPtrDeleteTopicsResponse()
	requested := req.Topics
	for i := range req.TopicNames {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = &req.TopicNames[i]
		requested = append(requested, t)
	}
	found := make([]*metadata.Topic, len(requested))
	errs := make([]error, len(requested))
	occurrences := map[uuid.UUID]int{}
	duplicates := repeated(requested, deletionKey)
	for i := range requested {
		found[i], errs[i] = h.findForDeletion(c, &requested[i])
		if errs[i] == nil {
			occurrences[found[i].ID]++
		} else if hasNameOrID(&requested[i]) && duplicates[deletionKey(&requested[i])] {
			errs[i] = errDeletedTwice()
		}
	}
	reported := map[string]bool{}
	for i := range requested {
		key := deletionKey(&requested[i])
		if found[i] != nil {
			key = "id:" + string(found[i].ID[:])
		}
		if reported[key] && hasNameOrID(&requested[i]) {
			continue // a duplicate gets only one entry in the response
		}
		reported[key] = true
		r := kmsg.NewDeleteTopicsResponseTopic()
		r.Topic, r.TopicID = requested[i].Topic, requested[i].TopicID
		if errs[i] == nil {
			t := found[i]
			r.Topic, r.TopicID = &t.Name, t.ID
			if occurrences[t.ID] > 1 {
				errs[i] = errDeletedTwice()
			} else if err := authorizeDeletion(c, acl.Delete, t.Name); err != nil {
				errs[i] = err
			} else {
				errs[i] = h.deleteTopic(c, t)
			}
		}
		r.ErrorCode, r.ErrorMessage = errorCode(errs[i]), errorMessage(errs[i])
		resp.Topics = append(resp.Topics, r)
	}
	if slices.Contains(errs, nil) {
		h.cluster.AwaitPropagation(c.ctx)
	}
	return resp
}

// deleteTopic logs the refusal of a protected topic, because responses have no message before v5.
func (h *topicHandler) deleteTopic(c *call, t *metadata.Topic) error {
	if err := h.editor.checkDeletion(c, t); err != nil {
		return err
	}

	err := h.topics.Delete(c.ctx, t)
	if errorCode(err) != kerr.TopicDeletionDisabled.Code {
		return err
	}

	c.log().Warn("refused to delete a topic", "topic", t.Name, "error", err)
	if c.version() < 3 { // These versions lack the code, and Kafka sends this one (KIP-322).
		return refuse(kerr.InvalidRequest, "%v", err)
	}
	return err
}

func errDeletedTwice() error {
	return refuse(kerr.InvalidRequest, "The topic was named more than once, by its name or its id.")
}

func (h *topicHandler) findForDeletion(c *call, t *kmsg.DeleteTopicsRequestTopic) (*metadata.Topic, error) {
	byID := t.TopicID != [16]byte{}
	switch {
	case t.Topic == nil && !byID:
		return nil, refuse(kerr.InvalidRequest, "Neither topic name nor id were specified.")
	case t.Topic != nil && byID:
		return nil, refuse(kerr.InvalidRequest, "You may not specify both topic name and topic id.")
	case byID:
		found, err := h.topics.TopicByID(c.ctx, t.TopicID)
		if err == nil && !c.allowed(acl.Topic, found.Name) {
			err = authorizeDeletion(c, acl.Describe, found.Name)
		}
		if err != nil {
			return nil, err
		}
		return found, nil
	}
	if err := authorizeDeletion(c, acl.Describe, *t.Topic); err != nil {
		return nil, err
	}
	return h.topics.Topic(c.ctx, *t.Topic)
}

// authorizeDeletion checks one step of a deletion: DESCRIBE to learn whether the topic exists, then DELETE. DELETE on
// the cluster replaces both.
func authorizeDeletion(c *call, op acl.Operation, topic string) error {
	if c.allowed(acl.Cluster, acl.ClusterName) {
		return nil
	}
	return c.require(op, acl.Topic, topic)
}

func hasNameOrID(t *kmsg.DeleteTopicsRequestTopic) bool {
	return t.Topic != nil || t.TopicID != [16]byte{}
}

// deletionKey identifies an entry of the request by its name or id.
func deletionKey(t *kmsg.DeleteTopicsRequestTopic) string {
	if t.Topic != nil {
		return "name:" + *t.Topic
	}
	return "id:" + string(t.TopicID[:])
}
