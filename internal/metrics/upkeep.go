package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// Upkeep measures the tables of the remote tier and their maintenance by the storage worker.
type Upkeep struct {
	snapshots, files, deletes, bytes *prometheus.GaugeVec
	live, dead, tombstones, dirty    *prometheus.GaugeVec
	misfits                          *prometheus.GaugeVec
	indexBytes                       atomic.Pointer[func() int64]
	done, failures                   *prometheus.CounterVec
	maxTopics                        int
}

func newUpkeep(r *registry, maxTopics int) *Upkeep {
	u := &Upkeep{
		snapshots: r.gauge("korvet_storage_remote_snapshots",
			"Snapshots of a topic's table. Like the file counts, it is reported by the topic's storage worker.",
			"topic"),
		files:   r.gauge("korvet_storage_remote_files", "Data files of a topic's table.", "topic"),
		deletes: r.gauge("korvet_storage_remote_delete_files", "Position delete files in a topic's table.", "topic"),
		bytes: r.gauge("korvet_storage_remote_bytes",
			"Size of the data files in a topic's table. Reported by the topic's storage worker.", "topic"),
		misfits: r.gauge("korvet_storage_remote_open_misfits",
			"Kinds of values in a topic's table that do not fit their columns, and for which korvet's SQL refuses queries "+
				"until someone makes a choice.", "topic"),
		live: r.gauge("korvet_storage_remote_live_keys",
			"Rows in a compacted topic's copied table: one per key and partition, once no offsets are dirty.", "topic"),
		dead: r.gauge("korvet_storage_remote_dead_rows",
			"Superseded rows that are still in the data files of a compacted topic's table.", "topic"),
		tombstones: r.gauge("korvet_storage_remote_tombstones",
			"Tombstones that the remote tier keeps for the consumers of a compacted topic.", "topic"),
		dirty: r.gauge("korvet_storage_remote_dirty_offsets",
			"Offsets that were copied before a topic became compacted, and await compaction in its table.", "topic"),
		done: r.counter("korvet_storage_remote_upkeep_total",
			"Table maintenance work; operation is drop (files removed by retention), trim (files given position "+
				"deletes), expire (snapshots), reclaim (expired files deleted), sweep (orphans deleted), merge "+
				"(files rewritten) or compact (files of tombstones and recent records expired or merged).", "operation"),
		failures: r.counter("korvet_storage_remote_upkeep_failures_total",
			"Failed table maintenance, which is retried; operation is as in korvet_storage_remote_upkeep_total, or "+
				"table, erase (dropping local copies of deleted rows) or describe (storing topic settings "+
				"in the table).", "operation"),
		maxTopics: maxTopics,
	}

	u.indexBytes.Store(new(func() int64 { return 0 }))
	r.gaugeFunc("korvet_storage_compaction_index_bytes",
		"Memory of the index of compacted tables' keys. Near three quarters of "+
			"korvet.storage.worker.compaction.memory-bytes, copies get slower.",
		func() float64 { return float64((*u.indexBytes.Load())()) })

	for _, operation := range []string{"drop", "trim", "expire", "reclaim", "sweep", "merge", "compact"} {
		u.done.WithLabelValues(operation).Add(0)
		u.failures.WithLabelValues(operation).Add(0)
	}
	for _, operation := range []string{"table", "erase", "describe"} {
		u.failures.WithLabelValues(operation).Add(0)
	}
	return u
}

func (u *Upkeep) reset() {
	for _, g := range []*prometheus.GaugeVec{
		u.snapshots, u.files, u.deletes, u.bytes, u.live, u.dead, u.tombstones, u.dirty, u.misfits,
	} {
		g.Reset()
	}
}

// TablesKept records each topic's number of snapshots, data files and delete files, and the size of its data files.
// Topics beyond MaxTopics share one series.
func (u *Upkeep) TablesKept(snapshots, files, deletes, bytes map[string]int64) {
	setByTopic(u.snapshots, snapshots, u.maxTopics)
	setByTopic(u.files, files, u.maxTopics)
	setByTopic(u.deletes, deletes, u.maxTopics)
	setByTopic(u.bytes, bytes, u.maxTopics)
}

// MisfitsOpen records how many kinds of misfits make korvet's SQL refuse queries of each topic's table.
func (u *Upkeep) MisfitsOpen(kinds map[string]int64) { setByTopic(u.misfits, kinds, u.maxTopics) }

// KeysKept records the live keys, dead rows, tombstones and dirty offsets of each compacted topic's table.
func (u *Upkeep) KeysKept(live, dead, tombstones, dirty map[string]int64) {
	setByTopic(u.live, live, u.maxTopics)
	setByTopic(u.dead, dead, u.maxTopics)
	setByTopic(u.tombstones, tombstones, u.maxTopics)
	setByTopic(u.dirty, dirty, u.maxTopics)
}

// WatchKeyIndex sets the source of the key index's size in bytes, which is called at each scrape.
func (u *Upkeep) WatchKeyIndex(bytes func() int64) { u.indexBytes.Store(&bytes) }

// UpkeepDone counts the items that a maintenance operation processed.
func (u *Upkeep) UpkeepDone(operation string, n int) {
	u.done.WithLabelValues(operation).Add(float64(n))
}

// UpkeepFailed counts a failed maintenance operation, which will be retried.
func (u *Upkeep) UpkeepFailed(operation string) { u.failures.WithLabelValues(operation).Inc() }
