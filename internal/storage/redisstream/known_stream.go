package redisstream

import (
	"time"

	"github.com/korvet-io/korvet/internal/redis/redisio"
)

// maxDerivedAge is how long a stream's info may be derived from appends before XINFO confirms it. Counting misses one
// change: another client adds entries between two appends, and as many entries are removed.
const maxDerivedAge = 10 * time.Minute

// streamVersion changes whenever an open segment's stream may have been replaced, has got another leader, or has had
// its lease closed. It stays the same when a leader fences again after a pause.
type streamVersion struct {
	server         redisio.Identity
	topicID, owner string
	epoch          int32
	closed         string // field of the leader hash
	open           string // field of the registry
}

// streamProbe is what Redis tells about an open segment without sending its entries.
type streamProbe struct {
	version streamVersion
	mark    appendMark
	length  int64
	// No entry's id is above ceiling.
	ceiling ID
}

// knownStream is the info of an open segment with large entries, and the state in which it was valid.
type knownStream struct {
	info    streamInfo
	version streamVersion
	mark    appendMark
	readAt  time.Time // of the XINFO
	derived bool      // appends have been added to info since
}

// follow returns the stream's present info, or nil unless the leader's appends explain the probe.
//
// Entries are added only at a stream's end. So if the length has grown by exactly the entries that the leader has sent,
// and none follows the leader's last, then none was removed and the first entry is still the same.
func (k knownStream) follow(p streamProbe) *knownStream {
	if p.version != k.version {
		return nil
	}

	if p.mark != k.mark {
		appended := p.mark.entries - k.mark.entries
		if !p.mark.appended || appended <= 0 || !p.mark.last.After(k.info.lastGenerated) {
			return nil
		}

		k.mark = p.mark
		k.derived = true
		k.info.last, k.info.lastGenerated = p.mark.last, p.mark.last
		k.info.length += appended
		if k.info.added > 0 {
			k.info.added += appended
		}
	}

	if p.length != k.info.length || p.ceiling.After(k.info.lastGenerated) {
		return nil
	}
	return &k
}
