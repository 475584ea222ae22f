package backup

import "testing"

func TestARestoreRefusesARetentionThatTheTopicWouldIgnore(t *testing.T) {
	s := newSite(t).start()
	s.client("topics", "create", "users", "--config", "cleanup.policy=compact")
	location := t.TempDir()
	s.backUp(location)

	s.expectFailure("retention.ms would have no effect",
		"backup", "restore", location, "--topic", "users", "--as", "copy", "--topic-config", "retention.ms=1d")
}
