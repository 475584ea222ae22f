package groupscmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/groups"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/config/units"
)

// The states and types of groups, as Kafka spells them.
var (
	groupStates = []string{"Assigning", "CompletingRebalance", "Dead", "Empty", "NotReady", "PreparingRebalance",
		"Reconciling", "Stable"}
	groupTypes = []string{"Classic", "Consumer", "Share", "Streams"}
)

// parseFilters accepts values that follow --state and --type after a space, as kafka-consumer-groups does. They arrive
// as arguments, which is unambiguous because no state is also a type. All values get Kafka's spelling.
func (f *groupsFlags) parseFilters(args []string) error {
	for _, arg := range args {
		word, _, _ := strings.Cut(arg, ",")
		switch {
		case f.list && f.state.On && canonicalWord(word, groupStates) != "":
			f.state.Values = append(f.state.Values, strings.Split(arg, ",")...)
		case f.list && f.kind.On && canonicalWord(word, groupTypes) != "":
			f.kind.Values = append(f.kind.Values, strings.Split(arg, ",")...)
		case f.list && f.state.On:
			return fmt.Errorf("--state %s: choose from %s", arg, strings.Join(groupStates, ", "))
		case f.list && f.kind.On:
			return fmt.Errorf("--type %s: choose from %s", arg, strings.Join(groupTypes, ", "))
		default:
			return fmt.Errorf("unknown argument %q", arg)
		}
	}
	if err := canonicalize("state", f.state.Values, groupStates); err != nil {
		return err
	}
	return canonicalize("type", f.kind.Values, groupTypes)
}

func canonicalize(flag string, values, known []string) error {
	for i, v := range values {
		values[i] = canonicalWord(v, known)
		if values[i] == "" {
			return fmt.Errorf("--%s %s: choose from %s", flag, v, strings.Join(known, ", "))
		}
	}
	return nil
}

// canonicalWord returns the known word that equals text in any case, or "".
func canonicalWord(text string, known []string) string {
	i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, units.Trim(text)) })
	if i < 0 {
		return ""
	}
	return known[i]
}

// parseSelection reads topic or topic:0,1. A topic's name has no colon.
func parseSelection(text string) (kafkaadmin.Selection, error) {
	topic, list, some := strings.Cut(text, ":")
	if topic == "" {
		return kafkaadmin.Selection{}, errors.New("the topic's name is missing")
	}
	s := kafkaadmin.Selection{Topic: units.Trim(topic)}
	if !some {
		return s, nil
	}
	for number := range strings.SplitSeq(strings.ReplaceAll(list, ";", ","), ",") {
		p, err := units.ParseInt(number, 32)
		if err != nil || p < 0 {
			return kafkaadmin.Selection{}, fmt.Errorf("%q is not a partition number; write topic:0,1", number)
		}
		s.Partitions = append(s.Partitions, int32(p))
	}
	return s, nil
}

// parseAge reads --by-duration and returns the time that long ago, in Unix milliseconds.
func parseAge(text string) (int64, error) {
	age, err := units.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q %w", text, err)
	}
	return max(0, time.Now().Add(-age).UnixMilli()), nil
}

func readPlan(path string) (groups.Plan, error) {
	file, err := os.Open(path)
	if err != nil {
		return groups.Plan{}, err
	}
	defer file.Close()
	return groups.ReadPlan(path, file)
}
