package groupcoord

import (
	"context"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/coordinator/group"
)

// Commit sets and removes offsets atomically. A full Redis accepts only commits that set none. A partition must not be
// in both lists.
func (s *RedisStore) Commit(ctx context.Context, name string, t Token, set []Offset, removed []TopicPartition) error {
	if len(set)+len(removed) == 0 {
		return nil
	}
	w := newWrite(t, len(set), len(removed))
	for i := range set {
		w.set(offsetField(set[i].TopicPartition), offsetValue(&set[i]))
	}
	w.allowWhenFull = len(set) == 0
	w.commits = len(set) > 0
	for _, p := range removed {
		w.remove(offsetField(p))
	}
	stale, err := s.write(ctx, s.commitsKey(name), w)
	if err == nil && stale {
		err = ErrStale
	}
	if err != nil {
		return fmt.Errorf("commit offsets of group %q: %w", name, refused(err))
	}
	return nil
}

// Save writes the generation to the offsets hash, and then the changes to the members hash. If it is interrupted in
// between, the next Claim finds the newer generation, so errors of the second step are never ErrStale or ErrRefused. A
// full Redis refuses changes that set members and accepts those that only remove them. A nil Group keeps the group
// record.
func (s *RedisStore) Save(ctx context.Context, name string, t Token, c *group.Changes) error {
	generation := strconv.FormatInt(int64(c.Generation), 10)
	w := newWrite(t, 1, 0)
	w.allowWhenFull = len(c.Members) == 0
	w.set(fieldGeneration, generation)
	stale, err := s.write(ctx, s.commitsKey(name), w)
	if err == nil && stale {
		err = ErrStale
	}
	if err != nil {
		return fmt.Errorf("save generation of group %q: %w", name, refused(err))
	}

	w = newWrite(t, 2+len(c.Members), 1+len(c.Gone))
	w.allowWhenFull = len(c.Members) == 0
	w.set(fieldGeneration, generation)
	if c.Group != nil {
		w.set(fieldGroup, string(c.Group))
	}
	for id, member := range c.Members {
		w.set(memberPrefix+id, string(member))
	}
	for _, id := range c.Gone {
		w.remove(memberPrefix + id)
	}
	w.remove(fieldRejoin)
	stale, err = s.write(ctx, s.groupKey(name), w)
	if err == nil && stale {
		err = fmt.Errorf("claimed by another coordinator after generation %s was stored", generation)
	}
	if err != nil {
		return fmt.Errorf("save members of group %q: %w", name, err)
	}
	return nil
}

// Delete removes a group. Deleting the offsets hash is the commit point. A later failure is only logged: it leaves the
// name, and members that the next claim removes.
func (s *RedisStore) Delete(ctx context.Context, name string, t Token) error {
	token := strconv.FormatUint(uint64(t), 10)
	reply, err := s.runDurably(ctx, s.scripts.remove, s.commitsKey(name), token)
	if err == nil && replyString(reply, 0) != "OK" {
		err = ErrStale
	}
	if err != nil {
		return fmt.Errorf("delete group %q: %w", name, refused(err))
	}
	if err := s.deleteRest(ctx, name, token); err != nil {
		s.Log.Warn("a deleted group's members or name are left in Redis until it is claimed again", "group", name,
			"error", err)
	}
	return nil
}

// deleteRest removes the members and the name of a deleted group. It leaves a newer incarnation intact.
func (s *RedisStore) deleteRest(ctx context.Context, name, token string) error {
	if _, err := s.run(ctx, s.scripts.remove, s.groupKey(name), token); err != nil {
		return fmt.Errorf("delete members: %w", err)
	}
	if _, err := s.do(ctx, s.client.B().Srem().Key(s.namesKey()).Member(name).Build()); err != nil {
		return fmt.Errorf("remove name: %w", err)
	}
	// A new incarnation's claim adds the name both before and after it creates the key. So either its second add
	// follows the removal above, or the check below finds its key.
	r, err := s.do(ctx, s.client.B().Exists().Key(s.commitsKey(name)).Build())
	if err != nil {
		return fmt.Errorf("check for a new incarnation: %w", err)
	}
	if alive, err := r.AsBool(); err != nil || !alive {
		return err
	}
	return s.addName(ctx, name)
}

// write collects the arguments of one call of write.lua.
type write struct {
	allowWhenFull bool
	commits       bool     // it stores offsets, which makes its claim one of the Writers
	args          []string // scriptArgs header arguments, then field-value pairs, then fields to remove
	pairs         int      // number of arguments in field-value pairs
}

// scriptArgs is the number of arguments before the field-value pairs.
const scriptArgs = 4

func newWrite(t Token, pairs, removals int) *write {
	w := &write{args: make([]string, scriptArgs, scriptArgs+2*pairs+removals)}
	w.args[0] = strconv.FormatUint(uint64(t), 10)
	return w
}

// set adds a field-value pair. All calls of set must precede those of remove.
func (w *write) set(field, value string) {
	w.args = append(w.args, field, value)
	w.pairs += 2
}

func (w *write) remove(field string) { w.args = append(w.args, field) }

// write runs w and reports whether the key belongs to another claim. It does not apply refused, because only the caller
// knows whether this is its first write.
func (s *RedisStore) write(ctx context.Context, key string, w *write) (stale bool, err error) {
	w.args[1], w.args[2] = "0", strconv.Itoa(w.pairs)
	if w.allowWhenFull {
		w.args[1] = "1"
	}
	if w.commits {
		w.args[3] = "1"
	}
	reply, err := s.runDurably(ctx, s.scripts.write, key, w.args...)
	return err == nil && replyString(reply, 0) != "OK", err
}
