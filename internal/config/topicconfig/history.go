package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// TableRetention is the setting that keeps rows in a topic's table after they have left its log.
const TableRetention = "remote.storage.iceberg.retention.ms"

// likeLog is the value of TableRetention with which rows leave the table together with their records.
const likeLog = "-2"

// WantsHistory reports whether a topic's overrides give its table a retention of its own. That is never inherited: a
// process with other defaults would otherwise drop the history.
func WantsHistory(own map[string]string) bool {
	value, isSet := own[TableRetention]
	return isSet && value != likeLog
}

func compacts(policy string) bool { return slices.Contains(SplitList(policy), "compact") }

// withoutCompaction removes the inherited cleanup policies that compact, which must not reach a table with history.
func withoutCompaction(inherited []Value) []Value {
	return slices.DeleteFunc(inherited, func(v Value) bool { return compacts(v.Value) })
}

// resolveHistory must follow the resolution of RemoteStorage.
func (e *Effective) resolveHistory(own map[string]string) {
	e.KeepsHistory = WantsHistory(own) && e.RemoteStorage && !e.Compact
	e.wantsDrop = own[HistoryValues] == DropValues
	if e.KeepsHistory {
		e.TableRetentionMs, _ = strconv.ParseInt(own[TableRetention], 10, 64) // parsed by the caller
	}
}

// checkHistory checks TableRetention against the topic's other settings. old is nil for a new topic.
func (s *Schema) checkHistory(topic string, own, old map[string]string) error {
	if !WantsHistory(own) {
		return checkHistoryRemoval(own, old)
	}

	refuse := func(format string, args ...any) error { return s.refuse(topic, own, TableRetention, format, args...) }

	policy, isOwn := own[cleanupPolicy]
	if !isOwn && !WantsHistory(old) {
		policy = s.value(topic, nil, cleanupPolicy)
	}
	if compacts(policy) {
		return refuse("it cannot be combined with %s=compact, whose table has one row per live key", cleanupPolicy)
	}

	if !s.flag(topic, own, remoteStorageEnable) {
		if own[TableRetention] != old[TableRetention] {
			return refuse("it needs %s=true", remoteStorageEnable)
		}
		return nil
	}
	if FollowsSource(own) {
		return refuse("this mirror deletes what its source expires: it needs its own %s", retentionMs)
	}

	table := s.number(topic, own, TableRetention)
	log := s.number(topic, own, retentionMs)
	switch {
	case table < 0:
	case table < log:
		return refuse("Value must not be less than %s property value: %d", retentionMs, log)
	case log < 0 && s.number(topic, own, retentionBytes) < 0:
		return refuse("Value must be -1 as %s and %s are -1: rows stay while consumers can read them.",
			retentionMs, retentionBytes)
	}
	return nil
}

// checkHistoryRemoval refuses a change that merely leaves TableRetention out while the table stays. AlterConfigs, and
// tools that reconcile topics, remove every setting that their user has not listed.
func checkHistoryRemoval(own, old map[string]string) error {
	_, isSet := own[TableRetention]
	keepsTable := Tiered(old) && Tiered(own)
	if isSet || !WantsHistory(old) || !keepsTable {
		return nil
	}

	return fmt.Errorf("removing %s would delete the table's rows that have left the log: "+
		"keep it at %s, or set it to %s to delete them", TableRetention, old[TableRetention], likeLog)
}

// OldestKept returns the time before which retention deletes a topic's records together with their rows, and the setting
// that decides it. The time is zero if age deletes nothing.
func (e *Effective) OldestKept(now time.Time) (_ time.Time, setting string) {
	setting = "retention.ms"
	if e.KeepsHistory {
		setting = TableRetention
	}

	limitMs, _ := e.rowLimits()
	if limitMs < 0 {
		return time.Time{}, setting
	}
	return time.UnixMilli(now.UnixMilli() - limitMs), setting
}
