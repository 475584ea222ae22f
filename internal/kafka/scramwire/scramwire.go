// Package scramwire defines korvet's extension of AlterUserScramCredentials, which carries a second form of a password.
// Other brokers ignore it.
package scramwire

import "github.com/twmb/franz-go/pkg/kmsg"

// tag is the tagged field of an upsertion that holds users.Change.SaltedPrepared. Kafka's own tags count from 0.
const tag = 19_002

// SetPrepared adds the salted password after SASLprep to an upsertion, unless it is empty.
func SetPrepared(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion, salted []byte) {
	if len(salted) > 0 {
		u.UnknownTags.Set(tag, salted)
	}
}

// Prepared returns what SetPrepared has added, or nil.
func Prepared(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (salted []byte) {
	u.UnknownTags.Each(func(key uint32, value []byte) {
		if key == tag {
			salted = value
		}
	})
	return salted
}
