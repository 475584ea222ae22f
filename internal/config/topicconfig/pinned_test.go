package topicconfig

import (
	"maps"
	"testing"
)

// pinningSchema pins all four settings on every topic.
func pinningSchema(t *testing.T) *Schema {
	return schema(t, Options{RemoteStorage: true, Patterns: []Pattern{
		{Name: "*", Configs: map[string]string{storageCompression: "zstd", remoteStorageEnable: "true"}},
	}})
}

// requireShown compares what a client sees as the topic's own, and checks that the values of pinningSchema apply.
func requireShown(t *testing.T, s *Schema, own, want map[string]string) {
	t.Helper()
	shown := map[string]string{}
	for _, setting := range s.Settings() {
		if v := s.Shown("t", own, &setting)[0]; v.Source == FromTopic {
			shown[setting.Name] = v.Value
		}
	}
	if !maps.Equal(shown, want) {
		t.Errorf("the topic's own settings are %v, want %v", shown, want)
	}

	e := s.Effective("t", own)
	if e.StorageCompression != "zstd" || !e.StorageDictionary || !e.RemoteStorage || e.RemoteTargetLagMs != 300_000 {
		t.Errorf("a pinned value is lost: %v", own)
	}
}

func TestOnlyWhatAClientHasSetIsShownAsTheTopicsOwn(t *testing.T) {
	otherDefaults := schema(t, Options{RemoteStorage: true})
	for _, given := range []map[string]string{
		{},
		{retentionMs: "1000000"},
		{storageCompression: "zstd"},
		{storageCompression: "zstd", storageDictionary: "true", remoteStorageEnable: "true", targetLagMs: "300000"},
	} {
		own, err := pinningSchema(t).Create("t", given)
		if err != nil {
			t.Fatal(err)
		}
		requireShown(t, pinningSchema(t), own, given)
		requireShown(t, otherDefaults, own, given)

		wanted := otherDefaults.Chosen("t", own)
		wanted[segmentMs] = "5000"
		given[segmentMs] = "5000"
		own, err = otherDefaults.Alter("t", own, wanted)
		if err != nil {
			t.Fatal(err)
		}
		requireShown(t, otherDefaults, own, given)
	}
}

func TestThePinsOfEarlierReleasesAreRecognized(t *testing.T) {
	s := pinningSchema(t)
	old := map[string]string{
		storageCompression: "zstd", storageDictionary: "true", remoteStorageEnable: "true", targetLagMs: "300000",
	}
	requireShown(t, s, old, nil)
	requireShown(t, schema(t, Options{RemoteStorage: true}), old,
		map[string]string{storageCompression: "zstd", remoteStorageEnable: "true"})

	claimed := map[string]string{storageCompression: "zstd"}
	own, err := s.Alter("t", old, claimed)
	if err != nil {
		t.Fatal(err)
	}
	requireShown(t, s, own, claimed)
}
