package server

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"runtime/debug"
	"slices"
	"time"

	"github.com/korvet-io/korvet/internal/security"
)

// Exchange serves one request without a connection, for a caller that was authenticated elsewhere. Neither frame has a
// size prefix, and the response is nil if the request has none. The caller must apply a quota's throttle, which ends
// at mutedUntil. That is the zero time if there is none.
func (s *Server) Exchange(
	ctx context.Context, listener string, caller security.Caller, frame []byte,
) (response []byte, mutedUntil time.Time, err error) {
	if s.isClosing() {
		return nil, mutedUntil, ErrServerClosed
	}
	h, body, err := parseHeader(frame, s.flexible)
	if err != nil {
		return nil, mutedUntil, fmt.Errorf("parse request header: %w", err)
	}
	defer func() {
		if r := recover(); r != nil {
			s.log.Error("the handler panicked", "api_key", h.key, "panic", fmt.Sprint(r),
				"stack", string(debug.Stack()))
			err = errPanicked
		}
	}()
	remote := net.TCPAddrFromAddrPort(netip.AddrPortFrom(caller.Address, 0))
	info := &ConnInfo{
		ID: s.connID.Add(1), Local: &net.TCPAddr{}, Remote: remote, Caller: caller, Listener: listener, Draining: ctx,
	}
	req := &Request{
		Key: h.key, Version: h.version, CorrelationID: h.correlationID, ClientID: string(h.clientID), Body: body,
		Conn: info,
	}
	var encoded []byte
	done := make(chan error, 1)
	s.handler.Serve(ctx, req, func(r Response, err error) {
		encoded = copyResponse(h.correlationID, r)
		done <- err
	})
	select {
	case err = <-done:
	case <-ctx.Done():
		return nil, mutedUntil, ctx.Err()
	}
	if until := info.mutedUntil.Load(); until != nil {
		mutedUntil = *until
	}
	return encoded, mutedUntil, err
}

// copyResponse encodes and releases a response.
func copyResponse(correlationID int32, r Response) []byte {
	frame := binary.BigEndian.AppendUint32(nil, uint32(correlationID))
	switch r := r.(type) {
	case nil:
		return nil
	case Encoded:
		defer r.Release()
		return slices.Concat(append([][]byte{frame}, r.Buffers()...)...)
	default:
		return r.AppendTo(frame)
	}
}
