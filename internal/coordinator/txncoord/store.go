package txncoord

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
)

//go:embed scripts/claim.lua
var claimLua string

//go:embed scripts/save.lua
var saveLua string

// errStale means that nothing was written, because another coordinator has claimed the id, or because the server
// with the claim has been replaced.
var errStale = fmt.Errorf("%w: this broker's claim has ended", txn.ErrNotCoordinator)

// claim is the right to change an id. It holds only on the server that granted it, because a successor can have the same
// token with an earlier state.
type claim struct {
	token  string
	server redisconn.Identity
}

// pageSize is how many ids one command reads from an index.
const pageSize = 500

// store keeps each id in a hash with the token of its latest claim. An unknown id has the empty token. All keys share a slot,
// so that one script changes an id and both indexes.
type store struct {
	client                  rueidis.Client
	set                     Settings
	prefix, idsKey, openKey string
	claimScript, saveScript *rueidis.Lua
	reclaimScript           *rueidis.Lua
}

func newStore(client rueidis.Client, set Settings) *store {
	prefix := keyPrefix(set.Namespace)
	return &store{
		client: client, set: set, prefix: prefix, idsKey: prefix + "ids", openKey: prefix + "open",
		claimScript: rueidis.NewLuaScript(claimLua), saveScript: rueidis.NewLuaScript(saveLua),
		reclaimScript: rueidis.NewLuaScript(reclaimLua),
	}
}

func keyPrefix(namespace string) string { return namespace + ":broker:{txn}:" }

// MailboxPrefix begins the keys of the coordinators' mailboxes.
func MailboxPrefix(namespace string) string { return keyPrefix(namespace) + "mailbox:" }

func (s *store) key(id string) string { return s.prefix + "id:" + id }

// claim invalidates earlier tokens and loads an id. The state it returns has reached the replicas, even if the coordinator that
// wrote it never learned so.
func (s *store) claim(ctx context.Context, id string) (c claim, state txn.State, err error) {
	if s.server() == (redisconn.Identity{}) {
		if err := s.do(ctx, s.client.B().Exists().Key(s.idsKey).Build()).Error(); err != nil {
			return c, state, fmt.Errorf("connect: %w", err)
		}
	}

	c.server = s.server()
	token := rand.Text()
	text, err := s.write(ctx, c.server, s.claimScript, id, token)
	if err != nil || text == "" {
		return c, state, err
	}

	c.token = token
	state, err = s.decode(id, text)
	return c, state, err
}

// server identifies the primary that holds all ids.
func (s *store) server() redisconn.Identity { return redisconn.IdentityOf(s.client, s.idsKey) }

func (s *store) decode(id, text string) (state txn.State, err error) {
	if err := json.Unmarshal([]byte(text), &state); err != nil {
		return state, fmt.Errorf("decode %s: %w", s.key(id), err)
	}
	if !state.Open() && !slices.Contains([]txn.Phase{txn.Empty, txn.CompleteCommit, txn.CompleteAbort}, state.Phase) {
		return state, fmt.Errorf("decode %s: unknown phase %q", s.key(id), state.Phase)
	}
	return state, nil
}

// save replaces an id's state, or deletes the id if the state is zero, and returns the token to continue with. After an error
// that is not a txn.Error the outcome is unknown.
func (s *store) save(ctx context.Context, id string, c claim, state *txn.State) (string, error) {
	var text []byte
	var due, maxOpen string
	if state.Exists() {
		var err error
		text, err = json.Marshal(state)
		if err != nil {
			return "", fmt.Errorf("encode transaction state: %w", err)
		}
	}
	if state.Open() {
		due = strconv.FormatInt(state.DueMs(), 10)
	}
	if state.Phase == txn.Ongoing {
		maxOpen = strconv.Itoa(s.set.MaxOpen)
	}
	next := c.token
	if next == "" {
		next = rand.Text()
	}
	reply, err := s.write(ctx, c.server, s.saveScript, id, c.token, next, string(text),
		strconv.FormatInt(state.UpdatedMs, 10), due, strconv.Itoa(s.set.MaxIDs), maxOpen)
	switch reply {
	case "STALE":
		return "", errStale
	case "TOO_MANY_IDS":
		return "", txn.ErrTooManyIDs
	case "TOO_MANY_OPEN":
		return "", txn.ErrTooManyOpen
	}
	return next, err
}

// write runs a script on an id and waits for the replicas.
func (s *store) write(
	ctx context.Context, server redisconn.Identity, script *rueidis.Lua, id string, args ...string,
) (string, error) {
	keys := []string{s.key(id), s.idsKey, s.openKey}
	reply, err := s.confirmed(ctx, server, func(ctx context.Context) rueidis.RedisResult {
		return script.Exec(ctx, s.client, keys, append([]string{id}, args...))
	})
	if err != nil {
		return "", fmt.Errorf("write transaction state: %w", cmp.Or(metadata.Refusal(err), err))
	}
	return reply, nil
}

// checkClaim returns errStale unless a claim is the latest. It waits for the replicas, because a primary that is cut off
// from them still shows a token that has been replaced.
func (s *store) checkClaim(ctx context.Context, id string, c claim) error {
	stored, err := s.confirmed(ctx, c.server, func(ctx context.Context) rueidis.RedisResult {
		return s.client.Do(ctx, s.client.B().Hget().Key(s.key(id)).Field("token").Build())
	})
	switch {
	case err != nil:
		return fmt.Errorf("check claim: %w", err)
	case stored != c.token:
		return errStale
	}
	return nil
}

// confirmed sends a command to no other server than the given one, and waits for the replicas. A nil reply is "".
func (s *store) confirmed(
	ctx context.Context, server redisconn.Identity, send func(context.Context) rueidis.RedisResult,
) (reply string, err error) {
	if s.server() != server {
		return "", errStale
	}

	err = redisconn.Durably(ctx, s.client, s.idsKey, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, s.set.RedisTimeout)
		defer cancel()
		ctx, release := redisconn.OnlyOn(ctx, s.client, s.idsKey, server)
		defer release()

		reply, err = send(ctx).ToString()
		if rueidis.IsRedisNil(err) {
			return nil
		}
		return err
	})
	return reply, err
}

// before lists the ids of an index with a time up to ms. Concurrent changes can make it miss some beyond the first page.
func (s *store) before(ctx context.Context, index string, ms int64) ([]string, error) {
	var ids []string
	for {
		command := s.client.B().Zrangebyscore().Key(index).Min("-inf").Max(strconv.FormatInt(ms, 10)).
			Limit(int64(len(ids)), pageSize)
		page, err := s.do(ctx, command.Build()).AsStrSlice()
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", index, err)
		}
		ids = append(ids, page...)
		if len(page) < pageSize {
			return ids, nil
		}
	}
}

// each visits the stored state of every wanted id, some maybe twice, without claiming them.
func (s *store) each(ctx context.Context, wanted func(id string) bool, visit func(id string, state txn.State)) error {
	for cursor := uint64(0); ; {
		page, err := s.do(ctx, s.client.B().Zscan().Key(s.idsKey).Cursor(cursor).Count(pageSize).Build()).AsScanEntry()
		if err != nil {
			return fmt.Errorf("read %s: %w", s.idsKey, err)
		}
		var ids []string
		for pair := range slices.Chunk(page.Elements, 2) {
			if wanted(pair[0]) {
				ids = append(ids, pair[0])
			}
		}
		if err := s.read(ctx, ids, visit); err != nil {
			return err
		}
		cursor = page.Cursor
		if cursor == 0 {
			return nil
		}
	}
}

// read skips ids that are gone or damaged. Claiming a damaged one reports it.
func (s *store) read(ctx context.Context, ids []string, visit func(id string, state txn.State)) error {
	ctx, cancel := context.WithTimeout(ctx, s.set.RedisTimeout)
	defer cancel()
	commands := make(rueidis.Commands, len(ids))
	for i, id := range ids {
		commands[i] = s.client.B().Hget().Key(s.key(id)).Field("state").Build()
	}
	for i, reply := range s.client.DoMulti(ctx, commands...) {
		text, err := reply.ToString()
		if err != nil && !errors.Is(err, rueidis.Nil) {
			return fmt.Errorf("read transaction state: %w", err)
		}
		if state, err := s.decode(ids[i], text); err == nil {
			visit(ids[i], state)
		}
	}
	return nil
}

func (s *store) do(ctx context.Context, command rueidis.Completed) rueidis.RedisResult {
	ctx, cancel := context.WithTimeout(ctx, s.set.RedisTimeout)
	defer cancel()
	return s.client.Do(ctx, command)
}
