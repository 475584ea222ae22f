package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

const planLength = 60

// action is something that an operator does, or that happens to an installation.
type action struct {
	name   string
	weight int      // how often it is drawn, beyond the one time that every plan takes it
	topics []string // those that it may act on; none if it concerns the whole installation
	run    func(w *world, t *topic, r *rand.Rand)
	aborts bool // it may restart Redis, after which a transaction may have to abort
	// mayRush lets the next step begin without a comparison, and so before korvet has finished the work in the
	// background. The model must then be certain of the outcome, whatever that step is.
	mayRush bool
}

var (
	allTopics = []string{orders, events, profiles}
	// A compacted topic cannot have a history, so each of the two has a topic on which the other never ends it.
	historyTopics   = []string{orders, events}
	compactedTopics = []string{events, profiles}
)

var actions = []action{
	{name: "change a setting", weight: 8, topics: allTopics, run: (*world).changeSetting, mayRush: true},
	{name: "change the layout", weight: 6, topics: allTopics, run: (*world).changeLayout, mayRush: true},
	{name: "add a partition", weight: 2, topics: allTopics, run: (*world).addPartition, mayRush: true},
	{name: "change the column prefix", weight: 3, topics: allTopics, run: (*world).changePrefix, mayRush: true},
	{name: "declare a column's type", weight: 2, topics: allTopics, run: (*world).declareType},
	{name: "convert to an auto table", weight: 2, topics: allTopics, run: (*world).convert},
	{name: "turn compaction on or off", weight: 2, topics: compactedTopics, run: (*world).toggleCompaction},
	{name: "turn the tier off", weight: 1, topics: allTopics, run: (*world).endTiering},
	{name: "re-create the topic", weight: 2, topics: allTopics, run: (*world).recreate, mayRush: true},
	{name: "look up keys", weight: 2, topics: compactedTopics, run: (*world).lookUpKeys},
	{name: "replace a view", weight: 1, topics: allTopics, run: (*world).replaceView, mayRush: true},
	{name: "post events over HTTP", weight: 3, topics: allTopics, run: (*world).postEvents, mayRush: true},

	{name: "keep a history", weight: 3, topics: historyTopics, run: (*world).keepHistory},
	{name: "drop the history's values", weight: 1, topics: historyTopics, run: (*world).dropHistoryValues},
	{name: "end the history", weight: 1, topics: historyTopics, run: (*world).endHistory},
	{name: "let records expire", weight: 3, topics: allTopics, run: (*world).expire},
	{name: "delete records", weight: 4, topics: allTopics, run: (*world).deleteRecords, mayRush: true},
	{name: "delete rows with SQL", weight: 3, topics: allTopics, run: (*world).deleteRows, mayRush: true},
	{name: "erase a customer", weight: 2, topics: allTopics, run: (*world).erase, aborts: true},
	{name: "rewrite the table", weight: 2, topics: allTopics, run: (*world).rewrite, mayRush: true},
	{name: "let days pass", weight: 0, topics: allTopics, run: (*world).letDaysPass, aborts: true},

	{name: "back up", weight: 3, run: (*world).backUp},
	{name: "restore everything", weight: 1, run: (*world).restoreAll, aborts: true},
	{name: "restore the topic", weight: 1, topics: allTopics, run: (*world).restoreTopic},
	{name: "restore a copy of the topic", weight: 1, topics: allTopics, run: (*world).restoreCopy},
	{name: "move the tier", weight: 1, run: (*world).moveTier, aborts: true},

	{name: "restart with other settings", weight: 1, run: (*world).restart, aborts: true},
	{name: "kill a broker", weight: 2, run: (*world).killBroker, aborts: true},
	{name: "kill a broker and its Redis", weight: 2, run: (*world).killMachine, aborts: true},
}

// step is an action at its place in a plan.
type step struct {
	number int // from 1
	action *action
	topic  string
	seed   uint64
	rushed bool // no comparison follows it
}

// choices returns the step's own random numbers, which do not depend on the steps that ran before it.
func (s step) choices() *rand.Rand { return rand.New(rand.NewPCG(s.seed, 0)) }

func (s step) String() string {
	text := fmt.Sprintf("%d: %s", s.number, s.action.name)
	if s.topic != "" {
		text += " (" + s.topic + ")"
	}
	if s.rushed {
		text += ", and go on at once"
	}
	return text
}

// newPlan returns the steps of a seed. The number of machines is part of the seed, so that the two tests differ.
func newPlan(seed uint64, machines int) []step {
	r := rand.New(rand.NewPCG(seed, uint64(machines)))

	var chosen, weighted []*action
	for i := range actions {
		chosen = append(chosen, &actions[i])
		weighted = append(weighted, slices.Repeat([]*action{&actions[i]}, actions[i].weight)...)
	}
	for len(chosen) < planLength {
		chosen = append(chosen, pick(r, weighted...))
	}
	r.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })

	plan := make([]step, len(chosen))
	for i, a := range chosen {
		plan[i] = step{number: i + 1, action: a, seed: r.Uint64()}
		plan[i].rushed = a.mayRush && plan[i].seed%2 == 0
		if len(a.topics) > 0 {
			plan[i].topic = pick(r, a.topics...)
		}
	}
	return plan
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// selectSteps returns the steps that a text such as "1-12,17" names, in the plan's order. An empty text names all.
func selectSteps(plan []step, text string) ([]step, error) {
	if text == "" {
		return plan, nil
	}

	selected := map[int]bool{}
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}

		first, _ := strconv.Atoi(from) // anything but a number gives 0, which is refused
		last, _ := strconv.Atoi(to)
		if first < 1 || last < first || last > len(plan) {
			return nil, fmt.Errorf("select steps: %q is not a step or range within 1-%d", part, len(plan))
		}
		for n := first; n <= last; n++ {
			selected[n] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(plan), func(s step) bool { return !selected[s.number] }), nil
}

// formatNumbers is the reverse of selectSteps.
func formatNumbers(steps []step) string {
	var parts []string
	for len(steps) > 0 {
		n := 1
		for n < len(steps) && steps[n].number == steps[0].number+n {
			n++
		}

		part := strconv.Itoa(steps[0].number)
		if n > 1 {
			part += "-" + strconv.Itoa(steps[n-1].number)
		}
		parts = append(parts, part)
		steps = steps[n:]
	}
	return strings.Join(parts, ",")
}

func formatPlan(steps []step) string {
	var text strings.Builder
	for _, s := range steps {
		fmt.Fprintln(&text, s)
	}
	return text.String()
}
