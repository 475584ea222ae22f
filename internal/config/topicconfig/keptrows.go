package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
)

// A new typed table keeps its rows unless someone has chosen a retention. korvet then pins TableRetention, and keeps it
// in step with the retention that is later set on the topic, so that no tool has to name it. A default that the server
// gets later never reaches such a table, because a process with other defaults would delete its history.

// followsMark is the entry among a topic's pins that says that TableRetention follows the topic's own retention. A
// release that does not know it drops it, which leaves the rows where they are.
const followsMark = "korvet.table.follows"

// noLimit is the value of a retention setting that deletes nothing.
const noLimit = "-1"

// TableFollowsRetention reports whether a retention that is set on the topic will also apply to its table's history.
func TableFollowsRetention(own map[string]string) bool {
	return slices.Contains(SplitList(own[pinsMark]), followsMark)
}

// defaultTableRetention pins TableRetention unless the client has given it, and reports whether it follows the topic's
// retention from now on. own has no pinned retention of the log yet. old is nil for a new topic.
func (s *Schema) defaultTableRetention(topic string, own, old, given map[string]string) (follows bool) {
	if _, named := given[TableRetention]; named {
		return false
	}

	hasOwnTable := func(overrides map[string]string) bool { return Tiered(overrides) && !Mirror(overrides) }
	getsTable := hasOwnTable(own) && !hasOwnTable(old)
	_, pinned := own[TableRetention]
	switch {
	case getsTable && (!pinned || TableFollowsRetention(old)):
		return s.pinNewTable(topic, own)
	case TableFollowsRetention(old):
		return s.followRetention(topic, own, old)
	}
	return false
}

// pinNewTable pins the retention of a table that begins now: a pattern's, or else no limit if nobody has chosen one.
func (s *Schema) pinNewTable(topic string, own map[string]string) (follows bool) {
	if compacts(s.value(topic, own, cleanupPolicy)) {
		return false
	}

	if wanted := s.inherited(topic, s.byName[TableRetention])[0].Value; wanted != likeLog {
		table, _ := strconv.ParseInt(wanted, 10, 64) // New has parsed it
		log := s.number(topic, own, retentionMs)
		if outlivesLog := table < 0 || (log >= 0 && table >= log); outlivesLog {
			own[TableRetention] = wanted
		}
		return false
	}

	chosen := s.isSet(topic, own, retentionMs) || s.number(topic, own, retentionBytes) >= 0
	if chosen || !s.Effective(topic, own).RemoteTypedColumns {
		return false
	}
	own[TableRetention] = noLimit
	return true
}

// followRetention applies a change of the topic's own retention to its table. It stores likeLog rather than nothing,
// because a missing setting is what a Redis that went back in time has.
func (s *Schema) followRetention(topic string, own, old map[string]string) (follows bool) {
	before := s.Chosen(topic, old)
	changed := own[retentionMs] != before[retentionMs] || own[retentionBytes] != before[retentionBytes]
	ms, hasTime := own[retentionMs]
	bytes, _ := strconv.ParseInt(own[retentionBytes], 10, 64) // parsed by the caller
	hasSize := own[retentionBytes] != "" && bytes >= 0

	switch {
	case s.compacted(topic, own): // The table has one row per key from now on.
		own[TableRetention] = likeLog
		return false
	case !Tiered(own):
		own[TableRetention] = likeLog
	case !changed:
	case hasSize: // History has no limit of size.
		own[TableRetention] = likeLog
	case hasTime:
		own[TableRetention] = ms
	default:
		own[TableRetention] = noLimit
	}
	return true
}

// CheckHistoryKept fails for a change from old to own that would delete a table's history without asking for another
// retention.ms. The caller applies it only if the table has history.
func (s *Schema) CheckHistoryKept(topic string, old, own map[string]string) error {
	before, after := s.Effective(topic, old), s.Effective(topic, own)
	implied := TableFollowsRetention(old) && s.pinned(topic, own, TableRetention)
	if !implied || !before.KeepsHistory || !after.RemoteStorage {
		return nil
	}

	refuse := func(cause, cure string) error {
		return fmt.Errorf("%s would delete the table's rows that have left the log: %s, or set %s=%s to delete them",
			cause, cure, TableRetention, likeLog)
	}
	keepRows := fmt.Sprintf("add %s=%s to keep them", TableRetention, old[TableRetention])
	// A form that writes back the values that it has shown sets the default in this way.
	repeatsDefault := after.RetentionMs == before.RetentionMs && after.TableRetentionMs != before.TableRetentionMs
	switch {
	case after.Compact:
		return refuse(cleanupPolicy+"=compact", "leave the policy as it is")
	case !after.KeepsHistory:
		return refuse(retentionBytes, keepRows)
	case repeatsDefault && after.TableRetentionMs >= 0:
		return refuse(retentionMs+"="+own[retentionMs], keepRows)
	}
	return nil
}
