package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterReplicaLogDirs (key 34), versions 1 to 2 (KIP-113). A broker's only log directory is Redis. A move to it is a
// no-op, and any other directory gets LOG_DIR_NOT_FOUND.

func (h *clusterHandler) alterReplicaLogDirs(c *call, req *kmsg.AlterReplicaLogDirsRequest) kmsg.Response {
	return moveResults(req, func(dir, topic string, p int32) error { return h.moveToDir(c.ctx, dir, topic, p) })
}

func moveResults(req *kmsg.AlterReplicaLogDirsRequest, move func(dir, topic string, p int32) error) kmsg.Response {
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			topic := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				err := move(d.Dir, t.Topic, p)
				topic.Partitions = append(topic.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{
					Partition: p, ErrorCode: errorCode(err),
				})
			}
			resp.Topics = append(resp.Topics, topic)
		}
	}
	return resp
}

func (h *clusterHandler) moveToDir(ctx context.Context, dir, topic string, p int32) error {
	if dir != logDir {
		return kerr.LogDirNotFound
	}
	view, err := h.lookup.existingPartition(ctx, topic, p)
	if err != nil {
		return err
	}
	if !slices.Contains(h.brokers.placement().of(view.ID, p).replicas, h.cluster.Self().ID) {
		return kerr.ReplicaNotAvailable
	}
	return nil
}
