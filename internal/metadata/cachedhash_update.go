package metadata

import (
	"context"
	_ "embed"
	"fmt"
	"maps"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/hash_update.lua
var hashUpdateLua string

// Update changes fields atomically. change receives the current fields, which it must not modify, and returns the
// fields to write; an empty value deletes its field. change is called again if one of those fields changed
// concurrently, and its error is returned unwrapped. When Update returns, Get has the change, and it is as
// safe as redisconn.Persistently makes it. After ErrUnavailable the change may have been made.
func (h *CachedHash[T]) Update(
	ctx context.Context, change func(fields map[string]string) (map[string]string, error),
) error {
	ctx, cancel := context.WithTimeout(ctx, h.opt.Timeout)
	defer cancel()
	if err := h.Refresh(ctx); err != nil {
		return err
	}
	for {
		current := h.state.Load()
		if current.fields == nil {
			return current.invalid
		}
		writes, err := change(current.fields)
		if err != nil {
			return err
		}
		if len(writes) == 0 { // It may be the retry of a change that was made but not confirmed.
			return h.Persist(ctx)
		}
		if _, ok := writes[revisionField]; ok {
			return fmt.Errorf("update %s: the name %s is reserved", h.opt.Key, revisionField)
		}
		done, err := h.swap(ctx, current.fields, writes)
		if err != nil {
			return fmt.Errorf("update %s: %w: %w", h.opt.Key, ErrUnavailable, err)
		}
		if done {
			return nil
		}
	}
}

// Persist makes all that has been read of the hash as safe as a change by Update. It sends no command if that was done
// for the same revision before.
func (h *CachedHash[T]) Persist(ctx context.Context) error {
	revision := h.state.Load().revision
	if last := h.persisted.Load(); last != nil && *last == revision {
		return nil
	}

	err := redisconn.Persistently(ctx, h.redis, h.opt.Key, func() error { return nil })
	if err != nil {
		return fmt.Errorf("confirm %s: %w: %w", h.opt.Key, ErrUnavailable, err)
	}
	h.persisted.Store(&revision)
	return nil
}

// swap writes fields if they still have their expected values, and brings the copy up to date either way.
func (h *CachedHash[T]) swap(ctx context.Context, expected, writes map[string]string) (done bool, err error) {
	args := []string{h.reviser.Stamp()}
	for field, value := range writes {
		args = append(args, field, expected[field], value)
	}
	var reply []rueidis.RedisMessage
	err = redisconn.Persistently(ctx, h.redis, h.opt.Key, func() (err error) {
		reply, err = h.script.Exec(ctx, h.redis, []string{h.opt.Key}, args).ToArray()
		return err
	})
	if err != nil {
		return false, err
	}
	done = text(reply, 0) == "OK"
	return done, h.replace(ctx, func(s *hashState[T]) error {
		if !done || s.revision == "" || s.revision != text(reply, 1) {
			return h.load(ctx, s)
		}
		fields := maps.Clone(s.fields)
		for field, value := range writes {
			if value == "" {
				delete(fields, field)
			} else {
				fields[field] = value
			}
		}
		s.revision = text(reply, 2)
		h.setFields(s, fields)
		return nil
	})
}
