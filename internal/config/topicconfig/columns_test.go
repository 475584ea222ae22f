package topicconfig

import "testing"

func TestColumnSettingsGiveTypedColumns(t *testing.T) {
	s := schema(t, Options{RemoteStorage: true})
	for name, value := range map[string]string{
		valueFormat: "schema", keyFormat: "schema", valueUnwrap: "debezium", remoteColumns: "a:date",
	} {
		own, err := s.Create("t", map[string]string{remoteStorageEnable: "true", name: value})
		if err != nil || !s.Effective("t", own).RemoteTypedColumns {
			t.Errorf("%s: %v", name, err)
		}
	}
}
