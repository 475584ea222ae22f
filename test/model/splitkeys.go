package model

// latestRecords holds the newest record of each key in each partition, by key and partition.
type latestRecords map[string]map[int32]*Record

// latestInEachPartition returns nothing unless the topic is compacted.
func (w *world) latestInEachPartition() (latestRecords, error) {
	latest := latestRecords{}
	if !w.topic.Config.Compact {
		return latest, nil
	}

	err := w.each(func(int) error {
		for key, offset := range w.log.newestBelow(w.log.End) {
			r := w.log.find(offset)
			if offset < w.log.Start || r.Removed || r.Deleted {
				continue
			}
			if latest[key] == nil {
				latest[key] = map[int32]*Record{}
			}
			latest[key][w.ref.Partition] = r
		}
		return nil
	})
	return latest, err
}

// hide reports whether another partition has a later record of a row's key. With perhaps, it also counts those whose
// effect the model does not know: records of the same millisecond, and tombstones that have expired.
func (l latestRecords) hide(partition int32, row *Record, perhaps bool) bool {
	for other, r := range l[string(row.Key)] {
		if other == partition || r.AppendMs < row.AppendMs {
			continue
		}
		isCertain := r.AppendMs > row.AppendMs && !r.Compacted && !r.Ghost
		if isCertain || perhaps {
			return true
		}
	}
	return false
}
