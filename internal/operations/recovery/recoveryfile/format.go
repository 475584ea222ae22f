package recoveryfile

import (
	"bytes"
	"compress/gzip"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/google/uuid"
)

const (
	// headerFormat is an object's first line, with the SHA-256 of the rest, which is a State as gzipped JSON.
	headerFormat = "korvet-backup 1 %x\n"
	// maxJSON bounds a State's JSON. That is room for about four million committed offsets.
	maxJSON = 512 << 20
)

var (
	// ErrCorrupt is an object that is not a backup in a format that this version knows.
	ErrCorrupt = errors.New("corrupt recovery file")
	// ErrWrongKey means that the users were encrypted under another key.
	ErrWrongKey = errors.New("the encryption key is not the one that the recovery file was written with")
)

func encode(s *State) ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("encode recovery file: %w", err)
	}
	if len(text) > maxJSON {
		return nil, fmt.Errorf("encode recovery file: its %d bytes exceed the limit of %d", len(text), maxJSON)
	}
	return pack(text), nil
}

func pack(text []byte) []byte {
	var body bytes.Buffer
	w, _ := gzip.NewWriterLevel(&body, gzip.BestSpeed) // the level is valid
	_, _ = w.Write(text)                               // writing to a buffer does not fail
	_ = w.Close()
	return append(fmt.Appendf(nil, headerFormat, sha256.Sum256(body.Bytes())), body.Bytes()...)
}

func decode(object []byte) (*State, error) {
	header, body, _ := bytes.Cut(object, []byte("\n"))
	if string(header)+"\n" != fmt.Sprintf(headerFormat, sha256.Sum256(body)) {
		return nil, fmt.Errorf("%w: wrong header or checksum", ErrCorrupt)
	}
	s := &State{}
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, maxJSON)).Decode(s)
	}
	if err == nil {
		err = s.validate()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return s, nil
}

func (s *State) validate() error {
	if s.ClusterID == "" {
		return errors.New("no cluster id")
	}
	for _, t := range s.Topics {
		if t.Name == "" || t.ID == uuid.Nil || len(t.Logs) == 0 {
			return fmt.Errorf("topic %q has no name, id or partitions", t.Name)
		}
		for partition, b := range t.Logs {
			if b.Start < 0 || b.End < b.Start {
				return fmt.Errorf("partition %d of topic %s spans offsets %d to %d", partition, t.Name, b.Start, b.End)
			}
		}
	}
	return nil
}

// digest identifies content together with the users that are stored beside it. It never leaves the process.
func digest(c *Content, users []Field) (sum [sha256.Size]byte) {
	h := sha256.New()
	encoder := json.NewEncoder(h)
	rest := *c
	rest.Groups = nil
	_ = encoder.Encode([]any{rest, users}) // these types always encode
	for _, g := range c.Groups {
		_ = encoder.Encode(g.withoutOrder()) // committing the same offsets again needs no new version
	}
	h.Sum(sum[:0])
	return sum
}

// usersCipher derives an AES-256-GCM key for one cluster from the operator's key.
func usersCipher(key, clusterID string) (cipher.AEAD, error) {
	derived, err := hkdf.Key(sha256.New, []byte(key), []byte(clusterID), "korvet backup users", 32)
	if err != nil {
		return nil, fmt.Errorf("derive the encryption key: %w", err)
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, fmt.Errorf("derive the encryption key: %w", err)
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (s *State) sealUsers(key string, users []Field) error {
	if len(users) == 0 {
		return nil
	}
	aead, err := usersCipher(key, s.ClusterID)
	if err != nil {
		return err
	}
	text, err := json.Marshal(users)
	if err != nil {
		return fmt.Errorf("encode users: %w", err)
	}
	s.SealedUsers = aead.Seal(nil, nil, text, nil)
	return nil
}

// OpenUsers decrypts the hash of users. It returns nil if the backup has none, and ErrWrongKey.
func (s *State) OpenUsers(key string) (users []Field, err error) {
	if len(s.SealedUsers) == 0 {
		return nil, nil
	}
	aead, err := usersCipher(key, s.ClusterID)
	if err != nil {
		return nil, err
	}
	text, err := aead.Open(nil, nil, s.SealedUsers, nil)
	if err != nil {
		return nil, ErrWrongKey
	}
	if err := json.Unmarshal(text, &users); err != nil {
		return nil, fmt.Errorf("%w: users: %w", ErrCorrupt, err)
	}
	return users, nil
}
