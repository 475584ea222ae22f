package streams

import (
	"fmt"
	"slices"
)

// Counts returns the number of partitions of a topic, or 0 if it does not exist.
type Counts func(topic string) int32

// Plan is a topology applied to the topics that exist. It is not changed once Resolve has returned it.
type Plan struct {
	// Problem says why the application cannot run. If it is nil, Tasks and Partitions are set.
	Problem *Status
	// Missing lists the internal topics to create, with their numbers of partitions.
	Missing []InternalTopic

	Tasks      []TaskGroup      // in the order of the subtopologies
	Partitions map[string]int32 // of each input and changelog
}

// TaskGroup is the tasks of one subtopology. Task n reads partition n of every input that has it.
type TaskGroup struct {
	Subtopology string
	Count       int32
	Stateful    bool // its tasks have changelogs, and so can have standbys
}

// Resolve decides the partitions of a normalized topology's internal topics, and compares them with those that exist.
func (t *Topology) Resolve(existing Counts) *Plan {
	if missing := t.missingSources(existing); len(missing) > 0 {
		return &Plan{Problem: Statusf(MissingSourceTopics, "Source topics do not exist: %s", listSome(missing))}
	}

	plan := &Plan{Partitions: t.propagate(existing)}
	for i := range t.Subtopologies {
		problem := plan.add(&t.Subtopologies[i], existing)
		if problem != nil {
			return &Plan{Problem: problem}
		}
	}

	if len(plan.Missing) > 0 {
		problem := Statusf(MissingInternalTopics, "Internal topics do not exist yet: %s.", listSome(namesOf(plan.Missing)))
		return &Plan{Problem: problem, Missing: plan.Missing}
	}
	return plan
}

func (t *Topology) missingSources(existing Counts) (missing []string) {
	for _, s := range t.Subtopologies {
		for _, name := range s.Sources {
			if existing(name) == 0 {
				missing = append(missing, name)
			}
		}
	}
	return missing
}

// propagate returns the partitions of all inputs, without regard to joins. A repartition topic that asks for no number
// gets that of the widest input of the subtopology that writes it. Foreign-key joins form loops, so an input may not have
// its number yet. It then does not count.
func (t *Topology) propagate(sources Counts) map[string]int32 {
	counts := map[string]int32{}
	for _, s := range t.Subtopologies {
		for _, name := range s.Sources {
			counts[name] = sources(name)
		}
		for _, topic := range s.RepartitionSources {
			counts[topic.Name] = topic.Partitions
		}
	}

	done := make([]bool, len(t.Subtopologies))
	for progress := true; progress; {
		progress = false
		for i := range t.Subtopologies {
			if done[i] {
				continue
			}
			s := &t.Subtopologies[i]
			width := widest(s.Inputs(), counts)
			for _, sink := range s.RepartitionSinks {
				if counts[sink] == 0 {
					counts[sink] = width
				}
			}
			done[i] = width > 0
			progress = progress || done[i]
		}
	}
	return counts
}

func widest(topics []string, counts map[string]int32) (width int32) {
	for _, name := range topics {
		width = max(width, counts[name])
	}
	return width
}

// add adds a subtopology's tasks and missing topics to the plan, or returns why its topics do not fit together.
func (p *Plan) add(s *Subtopology, existing Counts) *Status {
	// A repartition topic that asks for no number works with any, but its keys must stay where their state is. So one
	// that exists keeps its number, also when a source topic has grown.
	flexible := map[string]bool{}
	for _, topic := range s.RepartitionSources {
		switch found := existing(topic.Name); {
		case topic.Partitions > 0:
		case found > 0:
			p.Partitions[topic.Name] = found
		default:
			flexible[topic.Name] = true
		}
	}

	for _, joined := range s.Copartitioned {
		problem := p.copartition(joined, flexible)
		if problem != nil {
			return problem
		}
	}

	tasks := widest(s.Inputs(), p.Partitions)
	p.Tasks = append(p.Tasks, TaskGroup{Subtopology: s.ID, Count: tasks, Stateful: len(s.Changelogs) > 0})
	for _, topic := range s.Changelogs {
		if p.Partitions[topic.Name] == 0 { // a table's source topic can be its changelog
			p.Partitions[topic.Name] = tasks
		}
	}

	for _, topic := range slices.Concat(s.RepartitionSources, s.Changelogs) {
		topic.Partitions = p.Partitions[topic.Name]
		switch found := existing(topic.Name); {
		case found == 0:
			p.Missing = append(p.Missing, topic)
		case found != topic.Partitions:
			return p.misfit(s, topic.Name, found)
		}
	}
	return nil
}

// misfit explains why an internal topic cannot have the number of partitions that it was found with.
func (p *Plan) misfit(s *Subtopology, topic string, found int32) *Status {
	inputs, needed := s.Inputs(), p.Partitions[topic]
	i := slices.IndexFunc(inputs, func(name string) bool { return p.Partitions[name] == needed })
	if i < 0 || slices.Contains(inputs, topic) {
		return Statusf(IncorrectlyPartitioned, "The partition count of %s is %d, but the topology asks for %d.", topic, found, needed)
	}

	return Statusf(IncorrectlyPartitioned, "The partition count of %s is %d, but the state in %s was built for %d. "+
		"Restore that count, or reset the application to build its state again.", inputs[i], needed, topic, found)
}

// copartition gives joined topics the same number of partitions. Only flexible topics can change, and only once.
func (p *Plan) copartition(joined []string, flexible map[string]bool) *Status {
	fixed := slices.DeleteFunc(slices.Clone(joined), func(name string) bool { return flexible[name] })
	width := widest(fixed, p.Partitions)
	if len(fixed) == 0 {
		width = widest(joined, p.Partitions)
	}

	if slices.ContainsFunc(fixed, func(name string) bool { return p.Partitions[name] != width }) {
		var found []string
		for _, name := range fixed {
			found = append(found, fmt.Sprintf("%s has %d", name, p.Partitions[name]))
		}
		return Statusf(IncorrectlyPartitioned, "Joined topics need the same number of partitions, but %s.", listSome(found))
	}

	for _, name := range joined {
		p.Partitions[name] = width
		delete(flexible, name)
	}
	return nil
}
