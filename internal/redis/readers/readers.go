// Package readers keeps the logins with which native readers reach a Redis that korvet runs. They are stored in a hash,
// so they are replicated and backed up with the data. Each machine turns them into users of its own Redis server.
package readers

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// userPrefix begins the names of the Redis users that this package manages.
const userPrefix = "reader-"

var validName = regexp.MustCompile(`^[A-Za-z0-9._-]{1,64}$`)

// key is the hash that maps a Redis user to the SHA-256 of its password.
func key(namespace string) string { return namespace + ":redis-readers" }

// Store changes the logins of an installation.
type Store struct {
	Redis     rueidis.Client
	Namespace string
}

// Create stores a login with a random password. It fails if the name is taken.
func (s Store) Create(ctx context.Context, name string) (redisconn.Credentials, error) {
	if !validName.MatchString(name) {
		return redisconn.Credentials{}, fmt.Errorf("the name %q must have up to 64 letters, digits, dots, dashes or underscores", name)
	}

	login := redisconn.Credentials{Username: userPrefix + name, Password: rand.Text()}
	digest := fmt.Sprintf("%x", sha256.Sum256([]byte(login.Password)))
	created, err := s.change(ctx, s.Redis.B().Hsetnx().Key(key(s.Namespace)).Field(login.Username).Value(digest).Build())
	if err == nil && !created {
		err = fmt.Errorf("the reader %s exists: delete it first to give it a new password", name)
	}
	return login, err
}

// Delete removes a login. It fails if there is none.
func (s Store) Delete(ctx context.Context, name string) error {
	deleted, err := s.change(ctx, s.Redis.B().Hdel().Key(key(s.Namespace)).Field(userPrefix+name).Build())
	if err == nil && !deleted {
		err = fmt.Errorf("there is no reader %q", name)
	}
	return err
}

func (s Store) change(ctx context.Context, command rueidis.Completed) (changed bool, _ error) {
	err := redisconn.Persistently(ctx, s.Redis, key(s.Namespace), func() (err error) {
		changed, err = s.Redis.Do(ctx, command).AsBool()
		return err
	})
	if err != nil {
		return false, fmt.Errorf("change the readers: %w", err)
	}
	return changed, nil
}

// List returns the readers' names in order.
func (s Store) List(ctx context.Context) ([]string, error) {
	names, err := s.Redis.Do(ctx, s.Redis.B().Hkeys().Key(key(s.Namespace)).Build()).AsStrSlice()
	if err != nil {
		return nil, fmt.Errorf("list the readers: %w", err)
	}

	for i, user := range names {
		names[i] = strings.TrimPrefix(user, userPrefix)
	}
	slices.Sort(names)
	return names, nil
}

// InForce reports whether the primary has the user of a reader.
func (s Store) InForce(ctx context.Context, name string) (bool, error) {
	users, err := s.Redis.Do(ctx, s.Redis.B().AclUsers().Build()).AsStrSlice()
	return slices.Contains(users, userPrefix+name), err
}

// Apply makes one server's users match the logins that it stores. send runs a command there, and returns the elements of
// the reply. Removing a user also ends its connections.
func Apply(namespace string, send func(command ...string) ([]string, error)) error {
	pairs, err := send("HGETALL", key(namespace))
	if err != nil {
		return err
	}
	missing := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		missing[pair[0]] = "#" + pair[1]
	}

	users, err := send("ACL", "LIST")
	if err != nil {
		return err
	}
	for _, line := range users {
		words := strings.Fields(line) // "user", its name and its rules
		switch user := words[1]; {
		case !strings.HasPrefix(user, userPrefix):
		case slices.Contains(words, missing[user]):
			delete(missing, user)
		default:
			if _, err := send("ACL", "DELUSER", user); err != nil {
				return err
			}
		}
	}

	for user, password := range missing {
		if _, err := send(append([]string{"ACL", "SETUSER", user, "on", password}, rules(namespace)...)...); err != nil {
			return err
		}
	}
	return nil
}

// rules let a user read the topics and use consumer groups. It can neither add entries nor see anyone's credentials.
func rules(namespace string) []string {
	rules := []string{"+@read", "+@connection", "-@dangerous", "+xreadgroup", "+xack", "+xclaim", "+xautoclaim", "+xgroup|create"}
	for _, keys := range []string{"storage:*", "topics*", "broker:*", "meta", "configs"} {
		rules = append(rules, "~"+namespace+":"+keys)
	}
	return rules
}
