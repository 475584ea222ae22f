package users

import "github.com/xdg-go/stringprep"

// RFC 5802 has a client normalize its password with SASLprep. PostgreSQL's clients do that, and most of Kafka's do not.
// So if SASLprep changes a password, its credential has keys for both forms. They share the salt, which the server sends
// before it can know the client's form.

// PreparedKeys verify a password after SASLprep.
type PreparedKeys struct {
	StoredKey []byte `json:"stored_key"`
	ServerKey []byte `json:"server_key"`
}

// derivePrepared sets SaltedPrepared. It leaves out a password that SASLprep refuses, which clients then use as it is.
func (c *Change) derivePrepared(password string) error {
	prepared, err := stringprep.SASLprep.Prepare(password)
	hasSecondForm := err == nil && prepared != password && prepared != ""
	if !hasSecondForm {
		return nil
	}

	second := Change{Parameters: c.Parameters, Salt: c.Salt}
	err = second.derive(prepared)
	c.SaltedPrepared = second.SaltedPassword
	return err
}

func (c *Change) preparedKeys() *PreparedKeys {
	if len(c.SaltedPrepared) == 0 {
		return nil
	}
	second := (&Change{Parameters: c.Parameters, SaltedPassword: c.SaltedPrepared}).credential()
	return &PreparedKeys{StoredKey: second.StoredKey, ServerKey: second.ServerKey}
}

// AfterSASLprep returns the credential for the clients that normalize the password, if that changes it.
func (c *Credential) AfterSASLprep() (_ Credential, isDifferent bool) {
	if c.Prepared == nil {
		return *c, false
	}
	return Credential{Parameters: c.Parameters, Salt: c.Salt, StoredKey: c.Prepared.StoredKey, ServerKey: c.Prepared.ServerKey}, true
}
