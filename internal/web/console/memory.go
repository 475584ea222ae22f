package console

import (
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/storage/pressure"
)

type largeTopic struct {
	Redis           string `json:"redis"`
	Name            string `json:"name,omitempty" doc:"Absent if the caller may not describe the topic."`
	Bytes           int64  `json:"bytes"`
	Pin             string `json:"pinned_by" doc:"transaction, store, no_tier, compaction, retention or copy."`
	TransactionalID string `json:"transactional_id,omitempty" doc:"Absent if the caller may not describe it."`
	Cause           string `json:"cause"`
	Fix             string `json:"fix"`
}

// largestTopics lists what fills Redis, without the names and details that the caller may not see.
func largestTopics(snapshots []*pressure.Snapshot, access acl.Access) (list []largeTopic) {
	for _, s := range snapshots {
		for _, t := range s.Largest() {
			if !access.AllowsTopic(t.Name) {
				t = pressure.Topic{Bytes: t.Bytes, Pin: t.Pin}
			}
			if t.TransactionalID != "" && !access.Allows(acl.Describe, acl.TransactionalID, t.TransactionalID) {
				t.TransactionalID = ""
			}
			list = append(list,
				largeTopic{s.Shard, t.Name, t.Bytes, string(t.Pin), t.TransactionalID, t.Cause(), t.Pin.Fix()})
		}
	}
	return list
}
