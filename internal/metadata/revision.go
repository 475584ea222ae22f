package metadata

import (
	"strconv"
	"strings"
	"time"
)

// NewRevision returns the revision for a change that is made now. The random part keeps it from repeating after a
// failover, and the time shows whether a backup has a later change than Redis.
func NewRevision(random string) string {
	return strconv.FormatInt(time.Now().UnixMicro(), 10) + ":" + random
}

// RevisionTime returns when a revision was made. It is zero for none, and for those of versions before 0.4.0.
func RevisionTime(revision string) time.Time {
	text, _, timed := strings.Cut(revision, ":")
	us, err := strconv.ParseInt(text, 10, 64)
	if !timed || err != nil {
		return time.Time{}
	}
	return time.UnixMicro(us)
}
