package recoveryfile

import (
	"bytes"
	"errors"
	"reflect"
	"testing"

	"github.com/google/uuid"
)

const testKey = "0123456789abcdef0123456789abcdef"

func TestAStateSurvivesEncodingAndDamageIsDetected(t *testing.T) {
	s := &State{ClusterID: "c", Content: Content{
		Topics: []Topic{{Name: "t", ID: uuid.New(), Logs: []Bounds{{Start: 1, End: 1 << 60, Trimmed: 1}}}},
		Hashes: map[string][]Field{ACLs: {{"not UTF-8: \xff", "base64:text"}}},
		Groups: []Group{{Name: "\xfe", Offsets: []Offset{{Offset: 1<<60 + 1, Metadata: "\x00\x80"}}}},
	}}
	users := []Field{{"user:alice", "verifier"}}
	if err := s.sealUsers(testKey, users); err != nil || bytes.Contains(s.SealedUsers, []byte("verifier")) {
		t.Fatalf("sealed %q, %v", s.SealedUsers, err)
	}
	object, _ := encode(s)
	got, err := decode(object)
	if err != nil || !reflect.DeepEqual(got, s) {
		t.Fatalf("decoded %+v, %v; want %+v", got, err, s)
	}
	if opened, err := got.OpenUsers(testKey); err != nil || !reflect.DeepEqual(opened, users) {
		t.Errorf("users %v, %v", opened, err)
	}
	if _, err := got.OpenUsers(""); !errors.Is(err, ErrWrongKey) {
		t.Errorf("without the key: %v", err)
	}
	for i := range object {
		flipped := bytes.Clone(object)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, object[:i]} {
			if _, err := decode(damaged); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("damage at byte %d: %v", i, err)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{"cluster_id":"c","groups":[{"name":"base64:/g=="}],"schemas":[]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, object := range [][]byte{text, pack(text)} {
			if s, err := decode(object); err != nil && !errors.Is(err, ErrCorrupt) || err == nil && s.validate() != nil {
				t.Errorf("decoded %+v, %v", s, err)
			}
		}
	})
}
