package group

import (
	"fmt"
	"slices"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/coordinator/streams"
)

// taskIndex holds a group's topology, and translates between its tasks and the roster's partitions. In a partitionSet, a
// subtopology takes the place of a topic, with a key that is derived from its id.
type taskIndex struct {
	topology *streams.Topology
	keys     map[string]uuid.UUID // by subtopology id
	readers  map[string]uuid.UUID // by input topic
	byKey    map[uuid.UUID]*streams.Subtopology

	img  Image // nil until the first event with one
	plan *streams.Plan
}

func newTaskIndex(t *streams.Topology) *taskIndex {
	x := &taskIndex{
		topology: t, plan: &streams.Plan{},
		keys: map[string]uuid.UUID{}, readers: map[string]uuid.UUID{}, byKey: map[uuid.UUID]*streams.Subtopology{},
	}
	for i := range t.Subtopologies {
		sub := &t.Subtopologies[i]
		key := uuid.NewSHA1(uuid.Nil, []byte(sub.ID))
		x.keys[sub.ID] = key
		x.byKey[key] = sub
		for _, topic := range sub.Inputs() {
			x.readers[topic] = key
		}
	}
	return x
}

// resolve applies the topology to a view of the topics, and reports whether that view is new.
func (x *taskIndex) resolve(img Image) bool {
	if x.img != nil && x.img.Version() == img.Version() {
		return false
	}

	x.img = img
	x.plan = x.topology.Resolve(func(name string) int32 {
		t, _ := img.Topic(name)
		return t.Partitions
	})
	return true
}

// all returns the tasks that should run. There are none while the plan has a problem.
func (x *taskIndex) all() partitionSet {
	byKey := map[uuid.UUID][]int32{}
	for _, g := range x.plan.Tasks {
		byKey[x.keys[g.Subtopology]] = run(0, g.Count)
	}
	return setOfTopics(byKey)
}

// setOf converts tasks. Those of unknown subtopologies get the nil key, which is never assigned.
func (x *taskIndex) setOf(tasks []streams.Task) partitionSet {
	byKey := map[uuid.UUID][]int32{}
	for _, t := range tasks {
		key := x.keys[t.Subtopology]
		byKey[key] = append(byKey[key], t.Partition)
	}
	return setOfTopics(byKey)
}

// checkKnown fails if a member reports a task of an unknown subtopology.
func (x *taskIndex) checkKnown(owned *streams.Assignment) error {
	for _, t := range slices.Concat(owned.Active, owned.Standby) {
		if _, known := x.keys[t.Subtopology]; !known {
			return fmt.Errorf("%w: the topology has no subtopology %q", ErrInvalidRequest, t.Subtopology)
		}
	}
	return nil
}

func (x *taskIndex) assignment(active, standby partitionSet) streams.Assignment {
	return streams.Assignment{Active: x.tasksOf(active), Standby: x.tasksOf(standby)}
}

// tasksOf lists a set's tasks, sorted.
func (x *taskIndex) tasksOf(set partitionSet) (tasks []streams.Task) {
	set.each(func(tp topicPartition) bool {
		if sub := x.byKey[tp.topic]; sub != nil {
			tasks = append(tasks, streams.Task{Subtopology: sub.ID, Partition: tp.partition})
		}
		return true
	})
	slices.SortFunc(tasks, streams.Task.Compare)
	return tasks
}

// inputsOf returns the partitions that a set's tasks read, by topic.
func (x *taskIndex) inputsOf(set partitionSet) map[string][]int32 {
	inputs := map[string][]int32{}
	for _, tasks := range set {
		sub := x.byKey[tasks.Topic]
		if sub == nil {
			continue
		}
		for _, topic := range sub.Inputs() {
			if n, _ := slices.BinarySearch(tasks.Partitions, x.plan.Partitions[topic]); n > 0 {
				inputs[topic] = tasks.Partitions[:n]
			}
		}
	}
	return inputs
}
