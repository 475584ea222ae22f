package topics

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/kafka/historywire"
)

// HistoryLoss is the history of a topic's table that an operation deletes: its rows that have left the log.
type HistoryLoss struct {
	historywire.History
	Partly bool `json:"partly,omitempty" doc:"Some of these rows may stay."`

	retentionMs int64 // the table's retention before the operation
	pinned      bool  // korvet has chosen that retention, which stays if the setting is deleted
	follows     bool  // a retention.ms that is set on the topic replaces it
}

// Warning describes the loss at a topic.
func (l *HistoryLoss) Warning(topic string) string {
	what := "the history"
	if l.Partly {
		what = "some or all of the history"
	}
	return "topic " + topic + ": this deletes " + what + " that only its table has: " + l.History.String()
}

// NotCopied describes the loss at the source of a migration, which ends with the deletion of that source.
func (l *HistoryLoss) NotCopied(topic string) string {
	return "topic " + topic + ": its table's history is not copied, so deleting the topic loses " + l.History.String()
}

// HistoryLosses holds losses by topic name.
type HistoryLosses map[string]*HistoryLoss

// AddTo adds the losses to the results that have no error, and returns the results.
func (all HistoryLosses) AddTo(results []Result) []Result {
	for i := range results {
		if results[i].Error == "" {
			results[i].TableHistory = all[results[i].Topic]
		}
	}
	return results
}

// HistoryLostByDelete returns the history that Delete would delete. It lacks the topics that cannot be described, and
// uses at most half of the time that ctx has left, so that it never keeps the operation from running.
func HistoryLostByDelete(ctx context.Context, client *kgo.Client, names []string) HistoryLosses {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}

	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			ConfigNames: []string{historywire.Name, topicconfig.TableRetention},
		})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil
	}

	all := HistoryLosses{}
	for _, r := range resp.Resources {
		if loss := parseHistory(r.Configs); !loss.Empty() {
			all[r.ResourceName] = loss
		}
	}
	return all
}

func parseHistory(configs []kmsg.DescribeConfigsResponseResourceConfig) *HistoryLoss {
	loss := &HistoryLoss{}
	for _, c := range configs {
		switch {
		case c.Value == nil:
		case c.Name == topicconfig.TableRetention:
			loss.retentionMs, _ = strconv.ParseInt(*c.Value, 10, 64) // the broker has validated it
			loss.pinned = c.Source == kmsg.ConfigSourceDefaultConfig && loss.retentionMs != -2
		case c.Name == historywire.Name:
			var value historywire.Value
			if err := json.Unmarshal([]byte(*c.Value), &value); err != nil {
				value.History = historywire.History{Unknown: true}
			}
			loss.History, loss.follows = value.History, value.Follows
		}
	}
	return loss
}

// HistoryLostByAlter is HistoryLostByDelete for Alter.
func HistoryLostByAlter(
	ctx context.Context, client *kgo.Client, names []string, changes []kadm.AlterConfig,
) HistoryLosses {
	retentionMs, limited := historyLimit(changes)
	followedMs, followed := followedLimit(changes)
	if !limited && !followed {
		return nil
	}

	// Deleting the table's setting leaves a pinned value as it is.
	keepingPins := slices.DeleteFunc(slices.Clone(changes), func(c kadm.AlterConfig) bool {
		return c.Op == kadm.DeleteConfig && c.Name == topicconfig.TableRetention
	})
	_, limitedIfPinned := historyLimit(keepingPins)

	all := HistoryLostByDelete(ctx, client, names)
	maps.DeleteFunc(all, func(_ string, loss *HistoryLoss) bool {
		switch {
		case limitedIfPinned || (limited && !loss.pinned):
			return !loss.limitTo(retentionMs)
		case followed && loss.follows:
			return !loss.limitTo(followedMs)
		}
		return true
	})
	return all
}

// limitTo narrows the loss to what a new retention of the table deletes, and reports whether that may be anything.
func (l *HistoryLoss) limitTo(retentionMs int64) bool {
	if retentionMs == 0 {
		return true
	}

	l.Partly = true
	cutoff := time.Now().UnixMilli() - retentionMs
	lowered := l.retentionMs < 0 || retentionMs < l.retentionMs
	return lowered && l.OldestMs <= max(cutoff, 0)
}

// followedLimit is historyLimit for a table that follows its topic's retention.
func followedLimit(changes []kadm.AlterConfig) (ms int64, limited bool) {
	for _, c := range changes {
		if c.Op != kadm.SetConfig || c.Value == nil {
			continue
		}
		switch c.Name {
		case topicconfig.TableRetention:
			return 0, false
		case "retention.ms":
			ms, _ = strconv.ParseInt(*c.Value, 10, 64) // the broker refuses an invalid one
			limited = ms >= 0
		}
	}
	return ms, limited
}

// historyLimit returns for how long a table keeps history after some changes, if they set a limit.
func historyLimit(changes []kadm.AlterConfig) (ms int64, limited bool) {
	for _, c := range changes {
		value := ""
		if c.Op == kadm.SetConfig && c.Value != nil {
			value = *c.Value
		}
		switch c.Name {
		case tieringSetting:
			if on, _ := strconv.ParseBool(value); !on {
				return 0, true
			}
		case topicconfig.TableRetention:
			n, _ := strconv.ParseInt(value, 10, 64) // 0 for the default, which keeps no history
			ms = max(n, 0)
			limited = n != -1
		}
	}
	return ms, limited
}
