package redischeck

import (
	"strings"
	"testing"
)

func TestAdviceFitsAReplicatedCluster(t *testing.T) {
	found := judged(func(f *Facts, u *Use) {
		u.Peers = true
		f.Users = []User{{Name: f.Self, NoPassword: true}}
		f.Replication.Known = 2
		f.Info["maxmemory"] = "17179869184"
		f.Config["timeout"] = "30"
		f.Config["stream-node-max-bytes"] = "4096"
	})
	for check, cure := range map[string]string{
		"replicas": "bring the members back", "maxmemory": "korvet.redis.child-maxmemory", "timeout": "restart korvet",
		"users": "korvet redis create-reader",
	} {
		if f := found[check]; f.Level != Warning || !strings.Contains(f.Cure, cure) {
			t.Errorf("%s: %+v, want a warning with %q", check, f, cure)
		}
		delete(found, check)
	}
	for check, f := range found {
		if f.Level != OK || f.Remedy() != "" {
			t.Errorf("%s: %+v", check, f)
		}
	}
}
