package compat

import "time"

// The limits of one Check. Steps bound the memory and give every broker the same verdict. The time limit is for steps
// that are slow, such as matching long names against patterns.
const (
	maxSteps     = 5_000_000
	stepsPerPair = 16 // a pair stays in memory
	maxDepth     = 20_000
	maxTime      = 20 * time.Second
)

// budget counts the work of a comparison. Once it is exceeded, all results are meaningless.
type budget struct {
	steps, depth int
	deadline     time.Time
	exceeded     bool
}

func newBudget() *budget { return &budget{deadline: time.Now().Add(maxTime)} }

// spend reports whether the comparison may take that many further steps.
func (b *budget) spend(steps int) bool {
	const clockInterval = 64
	readClock := b.steps/clockInterval != (b.steps+steps)/clockInterval
	b.steps += steps
	late := readClock && time.Now().After(b.deadline)
	if b.steps > maxSteps || b.depth > maxDepth || late {
		b.exceeded = true
	}
	return !b.exceeded
}

// memo compares each pair of types once. A pair that is met again during its own comparison is assumed compatible,
// which ends the recursion. If it then fails, the successes that may rest on the assumption are forgotten.
type memo[Pair comparable] struct {
	*budget
	results   map[Pair]*fault
	active    map[Pair]bool // the pairs being compared; true once one was assumed compatible
	successes []Pair
}

func newMemo[Pair comparable](b *budget) *memo[Pair] {
	return &memo[Pair]{budget: b, results: map[Pair]*fault{}, active: map[Pair]bool{}}
}

func (m *memo[Pair]) once(pair Pair, compare func() *fault) *fault {
	if result, done := m.results[pair]; !m.spend(1) || done {
		return result
	}
	if _, active := m.active[pair]; active {
		m.active[pair] = true
		return nil
	}
	m.spend(stepsPerPair)
	m.active[pair] = false
	start := len(m.successes)
	m.depth++
	result := compare()
	m.depth--
	if result == nil {
		m.successes = append(m.successes, pair)
	} else if m.active[pair] {
		for _, doubtful := range m.successes[start:] {
			delete(m.results, doubtful)
		}
		m.successes = m.successes[:start]
	}
	delete(m.active, pair)
	m.results[pair] = result
	return result
}
