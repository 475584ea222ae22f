package api

import (
	"context"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/security/acl"
)

// authorizedGroup authorizes and describes a group.
func authorizedGroup(c *call, groups GroupAdmin, name string) (group.Description, error) {
	if err := c.authorize(acl.Group, name); err != nil {
		return group.Description{}, err
	}
	return groups.Describe(c.ctx, name)
}

// nullIfEmpty converts to a nullable string, returning null for "".
func nullIfEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// checkGroupID rejects an empty group id in membership requests. As in Kafka, offsets may still be committed under it.
func checkGroupID(name string) error {
	if name == "" {
		return group.ErrInvalidGroupID
	}
	return nil
}

// clientOf returns the request's client id and host in Kafka's format.
func clientOf(c *call) group.Client {
	host := c.req.Conn.Remote.String()
	if tcp, ok := c.req.Conn.Remote.(*net.TCPAddr); ok {
		host = tcp.IP.String()
	}
	return group.Client{ID: c.req.ClientID, Host: "/" + host}
}

// groupErrorCode is errorCode for coordinator requests. Timeouts and storage errors become COORDINATOR_NOT_AVAILABLE,
// after which clients find the coordinator again and retry. Some clients fail on codes that Kafka never returns here.
func groupErrorCode(err error) int16 {
	switch code := errorCode(err); code {
	case kerr.RequestTimedOut.Code, kerr.KafkaStorageError.Code:
		return kerr.CoordinatorNotAvailable.Code
	default:
		return code
	}
}

// orDraining returns the callback for a request that waits for other members. respond is called once: with the
// callback's first value, or with onDrain if the connection starts draining before that.
func orDraining[T any](c *call, onDrain T, respond func(T)) (done func(T)) {
	var once sync.Once
	first := func(v T) { once.Do(func() { respond(v) }) }
	stopDrainWatch := context.AfterFunc(c.req.Conn.Draining, func() { first(onDrain) })
	return func(v T) {
		stopDrainWatch()
		first(v)
	}
}

// distinct removes duplicate names, keeping the order of first occurrence.
func distinct(names []string) []string {
	seen := make(map[string]bool, len(names))
	var list []string
	for _, name := range names {
		if !seen[name] {
			seen[name] = true
			list = append(list, name)
		}
	}
	return list
}

// eachInParallel calls do for each name and its index, with bounded concurrency.
func eachInParallel(names []string, do func(i int, name string)) {
	if len(names) == 0 {
		return
	}
	work := make([]func(), len(names))
	for i, name := range names {
		work[i] = func() { do(i, name) }
	}
	inParallel(work)
}

// checkMemberSize rejects a member whose stored metadata would exceed the limit in bytes.
func checkMemberSize(size, limit int) error {
	if size > limit {
		return refuse(kerr.InvalidRequest, "a member's protocols, subscription or topology may have %d bytes, not %d",
			limit, size)
	}
	return nil
}
