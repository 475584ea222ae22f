package topicconfig

import "slices"

// The settings of a mirror topic, which hold the whole state of a move. See docs/adr/mirror-topics.md.
const (
	MirrorEnable    = "mirror.enable"
	MirrorOverrides = "mirror.overrides"
	MirrorSource    = "mirror.source"
)

// OwnRetention reports whether a mirror with this value of MirrorOverrides applies its own retention. Any other keeps
// the records that its source keeps.
func OwnRetention(overrides []string) bool {
	return slices.Contains(overrides, retentionMs) || slices.Contains(overrides, retentionBytes)
}

// resolveMirror must follow resolveRetention, because local retention stays in force.
func (s *Schema) resolveMirror(e *Effective, topic string, own map[string]string) {
	e.Mirror = s.flag(topic, own, MirrorEnable)
	e.Mirrored = e.Mirror || own[MirrorSource] != ""
	e.followsSource = e.Mirror && !OwnRetention(SplitList(own[MirrorOverrides]))
	if e.followsSource {
		e.RetentionMs, e.RetentionBytes = -1, -1
	}
}

// Mirror reports whether a topic's overrides make it a mirror, which is never inherited.
func Mirror(own map[string]string) bool { return own[MirrorEnable] == "true" }

// FollowsSource reports whether a topic's overrides make it a mirror that keeps just the records that its source keeps.
func FollowsSource(own map[string]string) bool {
	return Mirror(own) && !OwnRetention(SplitList(own[MirrorOverrides]))
}

// checkMirrorChange keeps an ordinary topic from becoming a mirror, in which offsets can be chosen.
func (s *Schema) checkMirrorChange(topic string, own, old map[string]string) error {
	if Mirror(own) && !Mirror(old) {
		return s.refuse(topic, own, MirrorEnable, "only a new topic can be a mirror")
	}
	return nil
}
