package peers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/peers/election"
	"github.com/korvet-io/korvet/internal/peers/link"
)

// A connection to a member begins with a request and its answer. What follows depends on the request's purpose.
type purpose string

const (
	watchReports purpose = "watch"       // the member sends its reports
	runRaft      purpose = "raft"        // Raft's own protocol
	replicate    purpose = "replicate"   // a follower's Redis talks to the primary's
	useRedis     purpose = "redis"       // a client talks to the primary's Redis
	readStatus   purpose = "status"      // nothing
	acceptLoss   purpose = "accept-loss" // nothing
	rewriteFiles purpose = "rewrite"     // the member sends a result
	syncFiles    purpose = "sync"        // the primary sends a result
)

// callLimit bounds the time from dialing a member to its answer. Resolving its name does not count.
const callLimit = 2 * time.Second

type request struct {
	Purpose   purpose  `json:"purpose"`
	Addresses []string `json:"addresses"`
	Namespace string   `json:"namespace"`
	To        int      `json:"to"`

	// The remaining fields are set by members.
	From          int    `json:"from"` // election.None for any other process
	Identity      string `json:"identity,omitempty"`
	Cluster       string `json:"cluster,omitempty"`
	ToIdentity    string `json:"toIdentity,omitempty"` // for runRaft
	ElectionEpoch int64  `json:"epoch,omitempty"`      // for replicate
}

type answer struct {
	Error    string            `json:"error,omitempty"`
	Mismatch bool              `json:"mismatch,omitempty"` // Error is a MismatchError
	Position election.Position `json:"position,omitzero"`  // for replicate
	Status   *Status           `json:"status,omitempty"`   // for readStatus and acceptLoss
}

// MismatchError means that the settings or the data of two processes do not fit together. Waiting does not help.
type MismatchError string

func (e MismatchError) Error() string { return string(e) }

func mismatchf(format string, args ...any) error { return MismatchError(fmt.Sprintf(format, args...)) }

func isMismatch(err error) bool {
	_, ok := errors.AsType[MismatchError](err)
	return ok
}

// check compares a request with the settings of the member that received it. The errors make sense on both machines.
func (r *request) check(c Cluster, id int, clusterID string) error {
	fromMember := r.From != election.None
	switch {
	case len(r.Addresses) != len(c.Addresses), fromMember && !slices.Equal(r.Addresses, c.Addresses):
		return mismatchf("korvet.peers must be the same everywhere, but one machine has %q and another %q",
			strings.Join(r.Addresses, ","), strings.Join(c.Addresses, ","))
	case r.From < election.None || r.From >= len(c.Addresses) || r.To < 0 || r.To >= len(c.Addresses):
		return errors.New("the request names a member that does not exist")
	case fromMember && r.To != id:
		return mismatchf("the machine at %s has korvet.broker.id=%d, but its position in korvet.peers is %d, counting from 0",
			c.Addresses[r.To], id, r.To)
	case r.Namespace != c.Namespace:
		return mismatchf("korvet.namespace must be the same everywhere, but one machine has %q and another %q",
			r.Namespace, c.Namespace)
	}
	return checkSameCluster(r.Cluster, clusterID)
}

// checkSameCluster fails if two members have joined different clusters.
func checkSameCluster(a, b string) error {
	if a == "" || b == "" || a == b {
		return nil
	}
	return mismatchf("the data directories belong to different clusters, %.6s and %.6s: "+
		"check korvet.peers, or move away the one whose data is not wanted", min(a, b), max(a, b))
}

// caller opens connections to members. It is safe for concurrent use.
type caller struct {
	Cluster
	id   int   // election.None unless this process is a member
	disk *disk // nil unless this process is a member
}

// call connects to a member and returns once it has accepted the request.
func (c *caller) call(ctx context.Context, to int, r request) (*link.Conn, answer, error) {
	r.Addresses = c.Addresses
	r.Namespace = c.Namespace
	r.From, r.To = c.id, to
	if c.disk != nil {
		own := c.disk.read()
		r.Identity, r.Cluster = own.Identity, own.Cluster
	}

	addresses, err := c.Names.Resolve(ctx, c.Addresses[to])
	if err != nil {
		return nil, answer{}, fmt.Errorf("resolve its name: %w", callError(ctx, err))
	}

	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	conn, err := link.Dial(ctx, addresses, c.Secret)
	if err != nil {
		return nil, answer{}, callError(ctx, err)
	}
	a, err := exchange(ctx, conn, r)
	if err != nil {
		_ = conn.Close()
		return nil, a, callError(ctx, err)
	}
	return conn, a, nil
}

func exchange(ctx context.Context, conn *link.Conn, r request) (a answer, _ error) {
	keep := context.AfterFunc(ctx, func() { _ = conn.Close() })
	// A member that rejects our secret may close the connection first. Its reason can still be read.
	sendErr := conn.Send(r)
	err := conn.Receive(&a)
	switch {
	case !keep():
		return a, ctx.Err()
	case err != nil:
		return a, err
	case a.Mismatch:
		return a, MismatchError(a.Error)
	case a.Error != "":
		return a, errors.New(a.Error)
	}
	return a, sendErr
}

var errNoAnswer = errors.New("no answer in time")

func callError(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, link.ErrWrongSecret):
		return MismatchError(err.Error())
	case ctx.Err() != nil:
		return errNoAnswer
	}
	return err
}
