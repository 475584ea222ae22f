package metadata

// decodedEntries remembers the values of a hash's entries from one reload to the next. Any change reloads the whole hash,
// so that creating n topics would otherwise decode n² entries. It is not safe for concurrent use.
type decodedEntries[T any] struct {
	earlier, latest map[hashEntry]T
}

type hashEntry struct{ field, encoded string }

// beginReload forgets the entries that the last reload did not ask for.
func (d *decodedEntries[T]) beginReload() {
	d.earlier = d.latest
	d.latest = make(map[hashEntry]T, len(d.earlier))
}

// get returns the value of an entry. It calls decode unless the last reload had the same entry.
func (d *decodedEntries[T]) get(field, encoded string, decode func(field, encoded string) (T, error)) (T, error) {
	entry := hashEntry{field, encoded}
	if value, isKnown := d.earlier[entry]; isKnown {
		d.latest[entry] = value
		return value, nil
	}

	value, err := decode(field, encoded)
	if err == nil {
		d.latest[entry] = value
	}
	return value, err
}
