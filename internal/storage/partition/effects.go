package partition

import (
	"errors"
	"fmt"

	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/l0"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// Reasons for closing a connection.
var (
	errNoReply = fmt.Errorf("%w: no reply from redis", ErrTimeout)
	errDemoted = errors.New("redis was demoted to a replica")
)

// effects is the I/O that a state change calls for. It runs without the partition's lock, in the order of the fields.
type effects struct {
	staleFields []string // of the state hash; removed before the append, which may write them again
	staleEpochs []int32  // leader epochs that ended below the log start
	staleTokens []string // replaced tokens whose state hash a late append may have re-created

	send         *appendGroup // before the responses, so that Redis works meanwhile
	uploads      []l0.Upload
	roll         *rollRequest
	moveIndex    *indexMove
	readRegistry redisio.Conn
	fence        *redisstream.FenceRequest
	release      *leaseRelease
	closeConn    redisio.Conn
	closeCause   error

	responses     []response
	awaitReplicas bool
	wake          bool // the high watermark moved
	wakeAll       bool // leadership changed
	losses        []Loss
}

// response is the result of one batch.
type response struct {
	to     *pendingBatch
	result Appended
	err    error
}

func (fx *effects) acknowledge(pb *pendingBatch, result Appended) {
	fx.responses = append(fx.responses, response{to: pb, result: result})
}

func (fx *effects) reject(pb *pendingBatch, err error) {
	fx.responses = append(fx.responses, response{to: pb, err: err})
}

func (fx *effects) disconnect(c redisio.Conn, cause error) {
	fx.closeConn, fx.closeCause = c, cause
}

// disconnectIfDemoted closes a connection to a primary that became a replica. Redis keeps such connections open, while
// a new one may reach the new primary.
func (fx *effects) disconnectIfDemoted(c redisio.Conn, refused *redisio.RefusedError) bool {
	demoted := refused != nil && (refused.Code == "READONLY" || refused.Code == "MASTERDOWN")
	if c == nil || !demoted {
		return false
	}
	fx.disconnect(c, errDemoted)
	return true
}

// run carries out effects. Unlike the methods that collect them, it and its helpers must be called without the lock.
func (p *Partition) run(fx *effects) {
	if len(fx.staleFields)+len(fx.staleEpochs)+len(fx.staleTokens) > 0 {
		p.removeStale(fx)
	}
	if g := fx.send; g != nil {
		p.queue.appender.Send(g.conn, &g.append, func(err error) { p.onAppended(g, err) })
	}
	for _, u := range fx.uploads {
		p.env.l0.Upload(u)
	}
	if fx.roll != nil {
		p.sendRoll(fx.roll)
	}
	if m := fx.moveIndex; m != nil {
		redisstream.MoveTimes(m.conn, p.keys, p.topicID, m.token, m.segment, m.offsets)
	}
	if fx.readRegistry != nil {
		p.readRegistry(fx.readRegistry)
	}
	if fx.fence != nil {
		startTakeover(p, *fx.fence)
	}
	if fx.release != nil {
		fx.release.send(p.keys, func(bool, error) {}) // if this fails, the lease just expires
	}
	if fx.closeConn != nil {
		fx.closeConn.Close(fx.closeCause)
	}
	for _, r := range fx.responses {
		if r.err != nil {
			r.result.LogStartOffset = p.status().logStart()
		}
		r.to.finish(p.env, r.result, r.err)
	}
	if fx.awaitReplicas {
		p.awaitReplicas()
	}
	switch {
	case fx.wakeAll:
		p.watchers.wake(maxOffset)
	case fx.wake:
		p.watchers.wake(p.status().wakeBelow())
	}
	for _, loss := range fx.losses {
		p.env.observer.Lost(loss)
	}
}

// removeStale deletes obsolete state from Redis. Nothing depends on the replies.
func (p *Partition) removeStale(fx *effects) {
	p.mu.Lock()
	conn, token := p.leader.term.conn, p.leader.term.token
	p.mu.Unlock()
	if conn == nil {
		return
	}
	if len(fx.staleFields) > 0 {
		redisstream.RemoveFields(conn, p.keys, token, fx.staleFields)
	}
	if len(fx.staleEpochs) > 0 {
		redisstream.RemoveEpochs(conn, p.keys, fx.staleEpochs)
	}
	if len(fx.staleTokens) > 0 {
		redisstream.RemoveStates(conn, p.keys, fx.staleTokens)
	}
}

// disconnectSilent closes a connection whose reply is overdue, unless a large batch of any partition explains the delay.
func (fx *effects) disconnectSilent(conn redisio.Conn) {
	if conn != nil && !conn.Transferring() {
		fx.disconnect(conn, errNoReply)
	}
}
