package topicconfig

import (
	"maps"
	"strings"
	"testing"
)

func TestASettingThatCannotTakeEffectIsRefusedUnlessTheTopicHasIt(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for cure, given := range map[string]map[string]string{
		"storage.layout=record":      {storageLayout: "batch", storageCompression: "zstd", storageDictionary: "true"},
		"remote.storage.enable=true": {valueFormat: "json"},
		"has no table":               {targetLagMs: "5000"},
		"no mirror":                  {MirrorOverrides: retentionMs},
		"unwrap=debezium-flat":       typed(deleteMarkers, "gone"),
		"value.format=auto":          {remoteStorageEnable: "true", clusterBy: "city"},
		"no typed columns":           {remoteStorageEnable: "true", AcceptedMisfits: "odd"},
	} {
		if _, err := s.Create("t", given); err == nil || !strings.Contains(err.Error(), cure) {
			t.Errorf("%v: %v, want %q", given, err, cure)
		}

		wanted := maps.Clone(given)
		wanted[segmentMs] = "5000"
		mustAlter(t, s, given, wanted)
	}

	if _, err := s.Alter("t", nil, map[string]string{valueFormat: "json"}); err == nil {
		t.Error("a topic without a table has got a table's setting")
	}
}

func TestSettingsThatMayTakeEffectAreAccepted(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for _, given := range []map[string]string{
		{storageLayout: "batch", storageCompression: "zstd"},
		{valueFormat: "raw", valueUnwrap: "none", TableRetention: likeLog},
		{localRetentionMs: "5000", "flush.ms": "1", minCompactionLagMs: "5"},
		{remoteStorageEnable: "true", clusterBy: "key"},
	} {
		mustCreate(t, s, given)
	}

	mustAlter(t, s, WithOverflow(nil), map[string]string{valueFormat: "json"})
	mustAlter(t, s, mustCreate(t, s, typed()), typed(remoteStorageEnable, "false", remoteDeleteOnDisable, "true"))
}
