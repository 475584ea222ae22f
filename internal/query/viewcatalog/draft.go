package viewcatalog

import (
	"maps"
	"slices"

	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/security/audit"
)

// Draft has the changes of a transaction, which nobody else sees before Commit. It is immutable, so a copy is a savepoint. The
// zero value has no changes.
type Draft struct {
	writes  map[string]write // by the view's name
	entries []audit.Entry    // are recorded with the outcome of Commit
}

type write struct {
	view *views.View // nil if the name is free
	// replaces is the revision that the name had at the transaction's first write to it, or "" if it was free.
	replaces string
}

// IsEmpty reports whether there is nothing to commit.
func (d Draft) IsEmpty() bool { return len(d.writes) == 0 }

// Bytes returns about how much memory the draft takes.
func (d Draft) Bytes() int {
	const itemBytes = 512
	bytes := 0
	for _, w := range d.writes {
		bytes += itemBytes
		if w.view != nil {
			bytes += len(w.view.Query) + len(w.view.Comment)
		}
	}
	for _, entry := range d.entries {
		bytes += itemBytes + len(entry.Details[sqlDetail])
	}
	return bytes
}

// over returns a stored set with the draft's changes.
func (d Draft) over(stored views.Set) views.Set {
	if d.IsEmpty() {
		return stored
	}

	set := views.Set{}
	maps.Copy(set, stored)
	for name, w := range d.writes {
		set[name] = w.view
		if w.view == nil {
			delete(set, name)
		}
	}
	return set
}

// with returns a draft in which a name has a view, or none. was is the view that it had so far, or nil.
func (d Draft) with(name string, v, was *views.View) Draft {
	w, isWritten := d.writes[name]
	if !isWritten {
		w.replaces = revisionOf(was)
	}
	w.view = v

	writes := map[string]write{}
	maps.Copy(writes, d.writes)
	writes[name] = w
	return Draft{writes: writes, entries: d.entries}
}

func (d Draft) withEntry(entry audit.Entry) Draft {
	return Draft{writes: d.writes, entries: append(slices.Clip(d.entries), entry)}
}

func revisionOf(v *views.View) string {
	if v == nil {
		return ""
	}
	return v.Revision
}
