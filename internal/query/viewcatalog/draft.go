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
	// cascaded is the view that the name had, if it is free only because of a CASCADE. Otherwise it is nil.
	cascaded *views.View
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
	w.cascaded = nil

	writes := map[string]write{}
	maps.Copy(writes, d.writes)
	writes[name] = w
	return Draft{writes: writes, entries: d.entries}
}

// withCascaded returns a draft without a view that uses a dropped one.
func (d Draft) withCascaded(v *views.View) Draft {
	d = d.with(v.Name, nil, v)
	d.writes[v.Name] = write{replaces: d.writes[v.Name].replaces, cascaded: v} // The map is not shared yet.
	return d
}

// withoutNeedlessCascades brings back the views that a CASCADE has dropped, if the names that they use have views again. dbt
// replaces a materialized view by dropping and creating it in one transaction.
func (d Draft) withoutNeedlessCascades() Draft {
	isFree := func(name string) bool {
		w, isWritten := d.writes[name]
		return isWritten && w.view == nil
	}

	for isChanged := true; isChanged; {
		isChanged = false
		for _, name := range d.names() {
			v := d.writes[name].cascaded
			if v == nil || slices.ContainsFunc(v.Uses, isFree) {
				continue
			}
			d = d.with(name, v, nil).withoutLastEntryOf(name)
			isChanged = true
		}
	}
	return d
}

func (d Draft) withoutLastEntryOf(name string) Draft {
	for i, entry := range slices.Backward(d.entries) {
		if entry.Object == name {
			return Draft{writes: d.writes, entries: slices.Concat(d.entries[:i], d.entries[i+1:])}
		}
	}
	return d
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
