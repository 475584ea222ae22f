package redisio

import (
	"context"
	"crypto/sha1" //nolint:gosec // Redis names scripts by SHA-1
	"encoding/hex"
	"errors"
	"strconv"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Script is a Lua script and the SHA-1 under which Redis caches it. It takes any number of arguments.
type Script struct{ Text, SHA string }

// NewScript computes a script's SHA-1.
func NewScript(text string) Script {
	sum := sha1.Sum([]byte(text)) //nolint:gosec // as above
	return Script{text, hex.EncodeToString(sum[:])}
}

// EvalSHA encodes a call of the cached script. Redis may respond with NOSCRIPT.
func (s Script) EvalSHA(keys, args []string) []byte { return s.command("EVALSHA", s.SHA, keys, args) }

// Eval encodes a call that carries the script's text.
func (s Script) Eval(keys, args []string) []byte { return s.command("EVAL", s.Text, keys, args) }

func (s Script) command(verb, body string, keys, args []string) []byte {
	if !resp.FitsOneCall(keys, args) {
		verb, body = "EVAL", resp.PackedScript(s.Text)
		args = resp.PackArguments(args)
	}
	b := resp.AppendArray(nil, 3+len(keys)+len(args))
	b = resp.AppendBulk(b, verb)
	b = resp.AppendBulk(b, body)
	b = resp.AppendBulk(b, strconv.Itoa(len(keys)))
	for _, k := range keys {
		b = resp.AppendBulk(b, k)
	}
	for _, a := range args {
		b = resp.AppendBulk(b, a)
	}
	return b
}

// Run calls the script on c, and sends its text if the server has not cached it. done is called exactly once.
func (s Script) Run(c Conn, keys, args []string, done func(resp.Value, error)) {
	Send(c, s.EvalSHA(keys, args), func(v resp.Value, err error) {
		if e, ok := v.Err().(resp.Error); err == nil && ok && e.Code() == "NOSCRIPT" {
			Send(c, s.Eval(keys, args), done)
			return
		}
		done(v, err)
	})
}

// RunScript runs a script on a read connection.
func (c *Client) RunScript(ctx context.Context, sc Script, keys, args []string) (resp.Value, error) {
	v, err := c.Do(ctx, sc.EvalSHA(keys, args))
	if e, ok := errors.AsType[resp.Error](err); ok && e.Code() == "NOSCRIPT" {
		v, err = c.Do(ctx, sc.Eval(keys, args))
	}
	return v, err
}
