package api

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

func tasksOf(ids []kmsg.TaskIDs) (tasks []streams.Task) {
	for _, sub := range ids {
		for _, partition := range sub.Partitions {
			tasks = append(tasks, streams.Task{Subtopology: sub.SubtopologyID, Partition: partition})
		}
	}
	return tasks
}

// taskIDs groups sorted tasks by subtopology. The result is never null.
func taskIDs(tasks []streams.Task) []kmsg.TaskIDs {
	ids := []kmsg.TaskIDs{}
	for i, t := range tasks {
		if i == 0 || t.Subtopology != tasks[i-1].Subtopology {
			ids = append(ids, kmsg.TaskIDs{SubtopologyID: t.Subtopology})
		}
		last := &ids[len(ids)-1]
		last.Partitions = append(last.Partitions, t.Partition)
	}
	return ids
}

// offsetsByTask returns nil for a null list.
func offsetsByTask(list []kmsg.TaskOffset) map[streams.Task]int64 {
	if list == nil {
		return nil
	}

	offsets := make(map[streams.Task]int64, len(list))
	for _, o := range list {
		offsets[streams.Task{Subtopology: o.SubtopologyID, Partition: o.Partition}] = o.Offset
	}
	return offsets
}

func taskOffsets(offsets map[streams.Task]int64) (list []kmsg.TaskOffset) {
	for _, t := range slices.SortedFunc(maps.Keys(offsets), streams.Task.Compare) {
		list = append(list, kmsg.TaskOffset{SubtopologyID: t.Subtopology, Partition: t.Partition, Offset: offsets[t]})
	}
	return list
}
