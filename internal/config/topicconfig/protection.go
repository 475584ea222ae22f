package topicconfig

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
)

// DeletionProtection is the setting that keeps a topic, its records and its table from being deleted by a request.
const DeletionProtection = "deletion.protection.enable"

// ErrProtected refuses an operation that DeletionProtection forbids.
var ErrProtected = errors.New("the topic is protected against deletion: set " + DeletionProtection + "=false first")

// Protected reports whether a topic's overrides protect it. That is never inherited: a broker with other defaults would
// otherwise delete the topic.
func Protected(own map[string]string) bool { return own[DeletionProtection] == "true" }

// checkProtection refuses the changes that would end a protection unnoticed, or delete the table in spite of it. old is
// nil for a new topic.
func (s *Schema) checkProtection(topic string, own, old map[string]string) error {
	if !Protected(old) {
		return nil
	}

	// AlterConfigs, and tools that reconcile topics, remove every setting that their user has not listed.
	_, isSet := own[DeletionProtection]
	switch {
	case !isSet:
		return fmt.Errorf("%s cannot be removed or omitted: keep it at true, or set it to false", DeletionProtection)
	case !Protected(own):
		return nil
	case Tiered(old) && !Tiered(own):
		return errProtectedTable
	case Tiered(old) && !FollowsSource(old) && s.keepsFewerRows(topic, own, old):
		return fmt.Errorf("this retention or cleanup policy deletes history from the table, and %w", ErrProtected)
	case own[HistoryValues] == DropValues && old[HistoryValues] != DropValues:
		return fmt.Errorf("%s=%s deletes raw values for good, and %w", HistoryValues, DropValues, ErrProtected)
	}
	return nil
}

var errProtectedTable = fmt.Errorf("turning the tier off deletes the table, and %w", ErrProtected)

// keepsFewerRows reports whether a change lets rows leave a topic's table that would have stayed.
func (s *Schema) keepsFewerRows(topic string, own, old map[string]string) bool {
	before := s.Effective(topic, old)
	after := s.Effective(topic, own)
	msBefore, bytesBefore := before.rowLimits()
	msAfter, bytesAfter := after.rowLimits()

	lowered := func(from, to int64) bool { return to >= 0 && (from < 0 || to < from) }
	startsCompacting := after.Compact && !before.Compact
	return startsCompacting || lowered(msBefore, msAfter) || lowered(bytesBefore, bytesAfter)
}

// rowLimits returns the age and the size above which rows leave the table. -1 means no limit.
func (e *Effective) rowLimits() (ms, bytes int64) {
	switch {
	case !e.Delete:
		return -1, -1
	case e.KeepsHistory:
		return e.TableRetentionMs, -1
	}
	return e.RetentionMs, e.RetentionBytes
}

// retentionSettings returns the settings by which a topic loses records over time.
func retentionSettings() []string { return []string{cleanupPolicy, retentionBytes, retentionMs} }

// pinProtectedRetention pins the retention that a protected topic inherits, so that no change of a default deletes its
// records. A limit only ever rises. old is nil for a new topic.
func (s *Schema) pinProtectedRetention(topic string, own, old map[string]string) {
	if !Protected(own) {
		return
	}

	for _, name := range retentionSettings() {
		if _, named := own[name]; named {
			continue
		}
		inherited := s.value(topic, own, name)
		keepsPin := s.pinned(topic, old, name) && (name == cleanupPolicy || !higherLimit(inherited, old[name]))
		if keepsPin {
			own[name] = old[name]
		} else {
			own[name] = inherited
		}
	}
}

// higherLimit compares two valid values of a retention setting.
func higherLimit(value, than string) bool {
	a, _ := strconv.ParseInt(value, 10, 64)
	b, _ := strconv.ParseInt(than, 10, 64)
	return b >= 0 && (a < 0 || a > b)
}

// Repin returns the overrides that a protected topic must get because a default has risen, or because an earlier release
// has pinned no retention. changed is false if it needs none.
func (s *Schema) Repin(topic string, old map[string]string) (own map[string]string, changed bool) {
	if !Protected(old) {
		return old, false
	}

	own = maps.Clone(old)
	for _, name := range retentionSettings() {
		if s.pinned(topic, old, name) {
			delete(own, name)
		}
	}
	s.pinProtectedRetention(topic, own, old)
	if maps.Equal(own, old) {
		return old, false
	}

	recordPins(own, s.Chosen(topic, old), TableFollowsRetention(old))
	return own, true
}
