package redisstream

import (
	_ "embed"
	"errors"
	"fmt"
	"strconv"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/redis/resp"
)

//go:embed scripts/marker.lua
var markerLua string

var markerScript = redisio.NewScript(markerLua)

const (
	// MaxMarkers bounds the markers of one append.
	MaxMarkers = 100
	// markerReplyBytes is roughly a marker's size in an XRANGE reply, excluding its value.
	markerReplyBytes = 56
)

// Marker is a transaction marker to append.
type Marker struct {
	record.Control
	Abort *Abort // for the index; nil unless the marker aborts records
}

// sendMarkers implements Send for an append of markers. It works even if Redis is full.
func (ap *Appender) sendMarkers(c redisio.Conn, a *Append, done func(error)) {
	args := []string{a.Token, strconv.Itoa(len(a.Sources))}
	ap.sizes.begin(ID{a.Ms, uint64(a.Base)})
	for i := range a.Sources {
		m := a.Sources[i].Marker
		abort := ""
		if m.Abort != nil {
			abort = m.Abort.text()
		}
		value := controlText(m.Control)
		ap.sizes.next.Seq += uint64(a.Sources[i].Gap)
		args = append(args, ap.sizes.next.String(), value, abort)
		ap.sizes.add(markerReplyBytes + len(value))
	}
	args = append(args, "exp", strconv.FormatUint(a.Expiry, 10), "last", a.Last().String())
	args = append(args, SizesField, string(ap.sizes.encoded()))
	args = append(args, entriesField, string(ap.marks.add(a, len(a.Sources))))
	for _, f := range a.Fields {
		args = append(args, f.Name, f.Value)
	}
	keys := []string{ap.keys.Stream, ap.keys.Leader, ap.keys.State(a.Token), ap.keys.Segments, ap.keys.Aborts()}
	markerScript.Run(c, keys, args, func(v resp.Value, err error) { done(a.markersOutcome(v, err)) })
}

func (a *Append) markersOutcome(v resp.Value, lost error) error {
	reply, failed := errors.AsType[resp.Error](v.Err())
	switch {
	case errors.Is(lost, redisio.ErrNotSent):
		return lost
	case lost != nil:
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, lost)
	case failed && redisio.ParseRefusal(reply).Code != "ERR":
		return redisio.ParseRefusal(reply)
	case len(v.Elems) != 2: // the token or the id was rejected, so the caller must fence
		return fmt.Errorf("%w: redis rejected a marker: %q", ErrUnknownOutcome, reply)
	}
	a.FoundEnd = -1
	if id, err := ParseID(v.Elems[1].Str); err == nil {
		a.FoundEnd = EndOffset(id.Seq)
	}
	return nil
}
