package erasecommand

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/messages"
)

func TestAKeyThatItsSubjectCannotReadIsNotTakenForAnInteger(t *testing.T) {
	r := &kgo.Record{Key: []byte{0x08, 0xc0, 0xc4, 0x07}}
	integer := content{record: r, key: newPart(r.Key, nil)}
	protobuf := content{record: r, key: newPart(r.Key, &messages.Decoded{Subject: "ids", Err: errors.New("no version")})}

	if integer.keyUnreadable() || !protobuf.keyUnreadable() {
		t.Errorf("unreadable: %v without a subject, %v with one", integer.keyUnreadable(), protobuf.keyUnreadable())
	}
}
