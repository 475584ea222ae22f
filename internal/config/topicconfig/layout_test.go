package topicconfig

import (
	"strings"
	"testing"
)

func TestLayoutOfANewTopic(t *testing.T) {
	for _, c := range []struct {
		topic, server, given string
		noRemote             bool
		want, refusal        string
	}{
		{server: "record", want: "record"},
		{server: "record", topic: "logs.a", want: "batch"},
		{server: "record", given: "storage.layout=batch storage.compression.type=zstd", want: "batch"},
		{server: "record", given: "storage.layout=shared", want: "shared"},
		{server: "batch", given: "storage.layout=record", want: "record"},
		{server: "shared", want: "shared"},
		{server: "shared", given: "cleanup.policy=compact", want: "shared"},
		{server: "shared", given: "cleanup.policy=compact remote.storage.enable=false", want: "record"},
		{server: "batch", given: "cleanup.policy=compact", want: "record"},
		{server: "batch", given: "cleanup.policy=compact remote.storage.enable=true", want: "batch"},
		{server: "shared", topic: "__remote_log_metadata", want: "record"},
		{server: "shared", given: "remote.storage.enable=false", want: "batch"},
		{server: "record", given: "storage.layout=rows", refusal: "record, batch, shared"},
		{server: "record", given: "storage.layout=batch cleanup.policy=delete,compact",
			refusal: "cleanup.policy=compact"},
		{server: "record", given: "storage.layout=shared cleanup.policy=compact", want: "shared"},
		{server: "record", given: "storage.layout=shared", noRemote: true, refusal: "korvet.storage.remote.path"},
		{server: "record", given: "storage.layout=shared remote.storage.enable=false",
			refusal: "remote.storage.enable=true"},
		{server: "record", given: "storage.layout=shared remote.log.copy.disable=true",
			refusal: "remote.log.copy.disable=false"},
	} {
		s, _ := New(Options{
			RemoteStorage: !c.noRemote, Defaults: map[string]string{storageLayout: c.server},
			Patterns: []Pattern{{Name: "logs.*", Configs: map[string]string{storageLayout: "batch"}}},
		})
		given := map[string]string{}
		for pair := range strings.FieldsSeq(c.given) {
			name, value, _ := strings.Cut(pair, "=")
			given[name] = value
		}
		own, err := s.Create(c.topic, given)
		if c.refusal != "" {
			_, altered := s.Alter(c.topic, map[string]string{}, given)
			if err == nil || altered == nil || !strings.Contains(err.Error(), c.refusal) ||
				altered.Error() != err.Error() {
				t.Errorf("%+v: create: %v, alter: %v", c, err, altered)
			}
			continue
		}
		got, shown := s.Effective(c.topic, own).Layout, s.Shown(c.topic, own, s.byName[storageLayout])[0].Value
		if err != nil || got.String() != c.want || shown != c.want {
			t.Errorf("%+v: layout %v, shown as %s, error %v", c, got, shown, err)
		}
	}
}
