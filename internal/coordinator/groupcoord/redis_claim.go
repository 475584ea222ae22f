package groupcoord

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

// claim is the result of claiming a group's offsets hash.
type claim struct {
	token       string
	incarnation string // the group's first token since it was last deleted
	generation  string // empty: none
	isNew       bool   // the group did not exist
}

// Claim claims a group's offsets and then its members, and loads both. From then on only this claim can change them.
// See Loaded for a generation that is newer than the members. It returns ErrStale if another coordinator claims the
// group meanwhile.
func (s *RedisStore) Claim(ctx context.Context, name string) (Token, Loaded, error) {
	c, err := s.claim(ctx, name)
	if err != nil {
		return 0, Loaded{}, fmt.Errorf("claim group %q: %w", name, err)
	}
	token, err := strconv.ParseUint(c.token, 10, 64)
	if err != nil {
		return 0, Loaded{}, fmt.Errorf("claim group %q: token: %w", name, err)
	}
	loaded, err := s.load(ctx, name, c.generation)
	if err != nil {
		return 0, Loaded{}, fmt.Errorf("load group %q: %w", name, err)
	}
	return Token(token), loaded, nil
}

func (s *RedisStore) claim(ctx context.Context, name string) (claim, error) {
	if err := s.verify(ctx, name); err != nil {
		return claim{}, err
	}
	if err := s.addNameOrDefer(ctx, name); err != nil {
		return claim{}, err
	}
	c, err := s.claimCommits(ctx, name, "", "0")
	if err != nil {
		return claim{}, err
	}
	if c.isNew { // the previous incarnation's deletion may have removed the name since
		if err := s.addNameOrDefer(ctx, name); err != nil {
			return claim{}, err
		}
	}
	for range 10 {
		reply, err := s.run(ctx, s.scripts.claimGroup, s.groupKey(name), c.token, c.incarnation)
		if err != nil {
			return claim{}, fmt.Errorf("claim members: %w", refused(err))
		}
		if replyString(reply, 0) == "OK" {
			return c, nil
		}
		// The members have a higher token: there is a newer claim, or Redis's clock went back after an earlier
		// incarnation.
		c, err = s.claimCommits(ctx, name, c.token, replyString(reply, 1))
		if err != nil {
			return claim{}, err
		}
	}
	return claim{}, errors.New("claim members: their token changed concurrently ten times")
}

// verify fails if Redis was flushed: the group would seem new, and its consumers would reset their offsets.
func (s *RedisStore) verify(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	return refused(redisconn.Verify(ctx, s.client, s.commitsKey(name)))
}

// addName adds a group to the set of names. It checks first, so that a full Redis refuses only new names.
func (s *RedisStore) addName(ctx context.Context, name string) error {
	r, err := s.do(ctx, s.client.B().Sismember().Key(s.namesKey()).Member(name).Build())
	if err != nil {
		return fmt.Errorf("check group name: %w", err)
	}
	if found, err := r.AsBool(); err != nil || found {
		return err
	}
	err = redisconn.Durably(ctx, s.client, s.namesKey(), func() error {
		_, err := s.do(ctx, s.client.B().Sadd().Key(s.namesKey()).Member(name).Build())
		return err
	})
	if err != nil {
		return fmt.Errorf("add group name: %w", err)
	}
	return nil
}

// claimCommits gives a group's offsets a token above floor. If expected is not empty, it must be the current token.
func (s *RedisStore) claimCommits(ctx context.Context, name, expected, floor string) (claim, error) {
	reply, err := s.run(ctx, s.scripts.claimCommits, s.commitsKey(name), s.owner, expected, floor)
	if err != nil {
		return claim{}, fmt.Errorf("claim offsets: %w", refused(err))
	}
	if replyString(reply, 0) != "OK" {
		return claim{}, ErrStale
	}
	return claim{
		token: replyString(reply, 1), incarnation: replyString(reply, 2), generation: replyString(reply, 3),
		isNew: replyString(reply, 4) == "new",
	}, nil
}
