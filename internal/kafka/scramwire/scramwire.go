// Package scramwire defines korvet's extensions of the requests for SCRAM credentials. Other brokers and clients ignore them.
package scramwire

import (
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/security/users"
)

// The tagged fields. Kafka's own tags count from 0.
const (
	preparedTag = 19_002 // of an upsertion: users.Change.SaltedPrepared
	signOnTag   = 19_003 // of a described user: users.SignOn as JSON
)

// SetPrepared adds the salted password after SASLprep to an upsertion, unless it is empty.
func SetPrepared(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion, salted []byte) {
	if len(salted) > 0 {
		u.UnknownTags.Set(preparedTag, salted)
	}
}

// Prepared returns what SetPrepared has added, or nil.
func Prepared(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) []byte {
	return find(&u.UnknownTags, preparedTag)
}

// SetSignOn marks a user of the provider, unless s is nil.
func SetSignOn(r *kmsg.DescribeUserSCRAMCredentialsResponseResult, s *users.SignOn) {
	if s != nil {
		encoded, _ := json.Marshal(s) // Its types cannot fail.
		r.UnknownTags.Set(signOnTag, encoded)
	}
}

// SignOn returns what SetSignOn has added, or nil.
func SignOn(r *kmsg.DescribeUserSCRAMCredentialsResponseResult) (s *users.SignOn, _ error) {
	encoded := find(&r.UnknownTags, signOnTag)
	if encoded == nil {
		return nil, nil
	}
	if err := json.Unmarshal(encoded, &s); err != nil {
		return nil, fmt.Errorf("read the description of user %q: %w", r.User, err)
	}
	return s, nil
}

func find(tags *kmsg.Tags, tag uint32) (found []byte) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			found = value
		}
	})
	return found
}
