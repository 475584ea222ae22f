package backend

import (
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/security/securitytest"
)

func TestMessagesRedisFollowsTheFileThatItsPasswordCameFrom(t *testing.T) {
	shared, own := securitytest.WriteFile(t, "shared"), securitytest.WriteFile(t, "own")
	for setting, want := range map[string]string{
		"port=1":                  shared,
		"password-file=" + own:    own,
		"password=direct":         "",
		"uri=redis://127.0.0.1:1": "",
	} {
		flags := []string{"--korvet.redis.password-file=" + shared, "--" + config.MessagesRedisGroup + setting}
		c, _, err := config.Load(config.Sources{NoFile: true, Flags: flags})
		if err != nil {
			t.Fatal(err)
		}
		o, err := ConnOptions(c.Messages)
		if got := c.Messages.Files.Password; err != nil || got != want || (o.Rotating != nil) != (want != "") {
			t.Errorf("%s: follows %q (%t), want %q: %v", setting, got, o.Rotating != nil, want, err)
		}
	}
}
