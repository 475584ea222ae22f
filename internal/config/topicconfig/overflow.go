package topicconfig

import "maps"

// overflowMark is stored among a topic's overrides once memory pressure has tiered it, so that it reaches backups and
// table properties with them. It is no setting: clients can neither see nor change it. See docs/adr/child-redis.md.
const overflowMark = "korvet.overflowed"

// Overflowed reports whether a topic with these overrides was tiered by overflow.
func Overflowed(own map[string]string) bool { return own[overflowMark] == "true" }

// Tiered reports whether a topic's overrides enable the remote tier, which is never inherited.
func Tiered(own map[string]string) bool { return own[remoteStorageEnable] == "true" || Overflowed(own) }

// WithOverflow returns the overrides of a topic after its overflow.
func WithOverflow(own map[string]string) map[string]string {
	marked := map[string]string{overflowMark: "true"}
	maps.Copy(marked, own)
	return marked
}

// resolveOverflow applies the mark, or its absence, to a topic's effective settings.
func (s *Schema) resolveOverflow(e *Effective, topic string, own map[string]string, marked bool) {
	refused := own[remoteStorageEnable] == "false"
	if marked {
		e.Overflowed, e.RemoteStorage = true, true
		// The records that have left Redis stay readable. A compacted topic is compacted by its copies, so they go on.
		e.RemoteCopyDisable = (e.RemoteCopyDisable || refused) && !e.Compact
		return
	}
	byPattern := s.inherited(topic, s.byName[remoteStorageEnable])[0] == Value{"false", FromPattern}
	e.MayOverflow = s.overflow && !e.RemoteStorage && !e.RemoteCopyDisable && !refused && !byPattern && !Internal(topic)
}

// alterOverflowed validates a change as if the topic had not overflowed, and keeps the mark. The mark goes if the
// change enables the tier itself, or asks for the remote data to be deleted.
func (s *Schema) alterOverflowed(topic string, old, wanted map[string]string) (map[string]string, error) {
	old, wanted = maps.Clone(old), maps.Clone(wanted)
	delete(old, overflowMark)
	delete(wanted, overflowMark)
	own, err := s.alter(topic, old, wanted)
	if err != nil {
		return own, err
	}
	deletesTable := own[remoteStorageEnable] == "false" && s.flag(topic, own, remoteDeleteOnDisable)
	if deletesTable && Protected(own) {
		return nil, errProtectedTable
	}
	if own[remoteStorageEnable] == "true" || deletesTable {
		return own, nil
	}
	return WithOverflow(own), nil
}

// shownOverflowed is Shown for an overflowed topic. The tier shows as a default, so that tools which manage a topic's
// own settings see no change.
func shownOverflowed(setting *Setting, values []Value) []Value {
	if setting.Name == remoteStorageEnable {
		values[len(values)-1].Value = "true"
	}
	return values
}
