package life

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	iceberg       = "remote.storage.iceberg."
	customerCount = 12
)

var layouts = []string{"record", "batch", "shared"}

func configFlags(settings []string) (flags []string) {
	for _, s := range settings {
		flags = append(flags, "--config", s)
	}
	return flags
}

func (w *world) alter(t *topic, settings ...string) {
	w.t.Helper()
	w.topics(append([]string{"alter", t.name}, configFlags(settings)...)...)
}

// awaitSetting waits until the storage worker has seen a setting. It stores the topic's settings in the table.
func (w *world) awaitSetting(t *topic, name, value string) {
	w.t.Helper()
	w.awaitTable(t, "the settings", func(loaded *loadedTable) error {
		var stored map[string]string
		if err := json.Unmarshal([]byte(loaded.Properties()["korvet.topic-configs"]), &stored); err != nil {
			return err
		}
		if stored[name] != value {
			return pending("%s is %q, want %q", name, stored[name], value)
		}
		return nil
	})
}

// create adds a tiered topic to the installation and to the model.
func (w *world) create(name string, r *rand.Rand) {
	t := &topic{name: name, tiered: true, policy: "delete", layout: pick(r, layouts...), prefix: pick(r, "", "", "_kafka_")}
	t.created = time.Now()
	if name == profiles {
		t.policy = "compact"
	}
	for range 1 + r.IntN(2) {
		t.partitions = append(t.partitions, &partition{})
	}
	for range customerCount {
		t.customers = append(t.customers, w.newName("customer"))
	}

	settings := []string{
		"storage.layout=" + t.layout, "cleanup.policy=" + t.policy, iceberg + "column.prefix=" + t.prefix,
		iceberg + "target.lag.ms=2000", "local.retention.ms=" + pick(r, "1", "3000", "-2"),
		"storage.compression.type=" + pick(r, "none", "none", "lz4", "zstd"),
		iceberg + "retention.ms=-2", // The model's tables get their history from a step.
	}
	kind := pick(r, "json", "json", "auto")
	w.topics(append([]string{"create", name, "--table", kind, "--partitions", strconv.Itoa(len(t.partitions))}, configFlags(settings)...)...)
	w.model[name] = t
	w.awaitEverywhere(t)
}

// awaitEverywhere waits until every broker knows a new topic and its partitions. Applications start after that.
func (w *world) awaitEverywhere(t *topic) {
	w.t.Helper()
	w.await("the brokers' view of "+t.name, func() error { return w.checkBrokersAgree(t) })
}

func (w *world) recreate(t *topic, r *rand.Rand) {
	w.pause()
	w.resumeWithout(t)
	w.dropRollup(t)
	w.topics("delete", t.name)
	w.create(t.name, r)

	w.pause()
	w.restartClients()
	w.giveColumns(w.model[t.name])
}

// giveColumns writes a new topic's first value, without which no view can name its columns. A round of traffic may have
// only tombstones and aborted records. The customer is a new one, so that no tombstone follows.
func (w *world) giveColumns(t *topic) {
	must(w.t, w.traffic.sendOne(w.t.Context(), t, w.newName("customer")))
}

// changeSetting changes a setting that must not change what readers get.
func (w *world) changeSetting(t *topic, r *rand.Rand) {
	setting := pick(r,
		"local.retention.ms="+pick(r, "1", "3000", "-2"),
		"local.retention.bytes="+pick(r, "1", "20000", "-2"),
		"segment.ms="+pick(r, "500", "3000", "3600000"),
		"segment.bytes="+pick(r, "1048576", "134217728"),
		"compression.type="+pick(r, "producer", "uncompressed", "gzip", "zstd"),
		"min.compaction.lag.ms="+pick(r, "0", "3000"),
		iceberg+"target.lag.ms="+pick(r, "1000", "2000", "5000"),
		iceberg+"cluster.by="+pick(r, "customer", "n", ""),
	)

	if strings.Contains(setting, "cluster.by") && t.compacted() {
		setting = iceberg + "cluster.by="
	}
	if strings.HasPrefix(setting, "local.") || strings.HasPrefix(setting, iceberg) {
		w.ensureTiered(t)
	}
	w.alter(t, setting)
}

func (w *world) changeLayout(t *topic, r *rand.Rand) {
	layout := pick(r, layouts...)
	for layout == t.layout {
		layout = pick(r, layouts...)
	}

	if layout == "shared" || t.compacted() {
		w.ensureTiered(t)
	}
	w.alter(t, "storage.layout="+layout)
	t.layout = layout
}

func (w *world) addPartition(t *topic, _ *rand.Rand) {
	w.topics("alter", t.name, "--partitions", strconv.Itoa(len(t.partitions)+1))
	t.partitions = append(t.partitions, &partition{})
	w.awaitEverywhere(t)

	w.pause()
	w.restartClients() // a producer would learn of the partition only after minutes
}

func (w *world) changePrefix(t *topic, r *rand.Rand) {
	prefixes := []string{"", "_kafka_", "k_"}
	prefix := pick(r, prefixes...)
	for prefix == t.prefix {
		prefix = pick(r, prefixes...)
	}

	w.ensureTiered(t)
	w.alter(t, iceberg+"column.prefix="+prefix)
	t.prefix = prefix
}

func (w *world) declareType(t *topic, r *rand.Rand) {
	declared := pick(r, "long", "double", "string")
	w.ensureTiered(t)
	w.alter(t, iceberg+"columns=n:"+declared)

	w.awaitTable(t, "the new type", func(loaded *loadedTable) error {
		field, exists := loaded.CurrentSchema().FindFieldByName("n")
		if !exists || field.Type.String() != declared {
			return pending("the column is %v", field)
		}
		return nil
	})
}

// convert gives a table a prefix, unless it has one. Every row with a value must still have the nested fields.
func (w *world) convert(t *topic, _ *rand.Rand) {
	w.ensureTiered(t)
	w.currentTable(t)
	_, err := w.run(nil, "tables", "convert", t.name, "-b", w.contact.Addr)
	must(w.t, err)

	t.prefix = cmp.Or(t.prefix, "_kafka_")

	query := `SELECT count(n), count(*) FILTER (visit.n = n::BIGINT AND typeof(visit."on") = 'DATE') FROM ` + t.name
	w.await("the nested fields of "+t.name, func() error {
		out, err := w.run(w.duckDB, "sql", "--csv", query, "-b", w.contact.Addr, "--catalog", w.contact.URL(""))
		counts := lastCounts.FindStringSubmatch(out)
		if err != nil || counts == nil || counts[1] != counts[2] {
			return pending("the query gives %s", out)
		}
		return nil
	})
}

var lastCounts = regexp.MustCompile(`(?m)^(\d+),(\d+)$`)

func (w *world) toggleCompaction(t *topic, _ *rand.Rand) {
	w.ensureTiered(t)
	if t.compacted() {
		w.endCompaction(t)
		return
	}

	w.dropHistory(t)
	w.alter(t, "cleanup.policy=compact", iceberg+"cluster.by=")
	t.policy = "compact"
	t.compacting = true
	w.awaitSetting(t, "cleanup.policy", t.policy)
}

// endCompaction keeps producers away from the topic, or the model could not know which records were still compacted.
func (w *world) endCompaction(t *topic) {
	w.pause()
	w.resumeWithout(t)
	w.awaitCopied(t)
	w.alter(t, "cleanup.policy=delete")
	w.awaitSetting(t, "cleanup.policy", "delete")
	w.pause()

	t.policy = "delete"
	for _, p := range t.partitions {
		latest := p.latest(p.end())
		for i := range p.records {
			r := &p.records[i]
			r.spare = r.spare || latest[r.customer] != r.offset
			r.hidden = r.hidden || r.spare || r.tombstone
		}
	}
	w.resume()
}

// endTiering deletes the table. The log then starts with the records that are still in Redis.
func (w *world) endTiering(t *topic, _ *rand.Rand) {
	w.ensureTiered(t)
	w.dropHistory(t)
	w.topics("alter", t.name, "--delete-config", "local.retention.ms", "--delete-config", "local.retention.bytes",
		"--config", "storage.layout=record", "--config", "remote.storage.enable=false", "--config", "remote.log.delete.on.disable=true")
	w.await("the deletion of the table", func() error { return w.checkNoTable(t) })
	w.pause()

	t.tiered = false
	t.layout = "record"
	for _, p := range t.partitions {
		p.expendable = w.logEnd(t, p)
	}
	t.eachRecord(func(r *record) { r.hidden = false }) // the next table copies whatever Redis still has
}

// ensureTiered gives a topic a table again, if the tier was turned off.
func (w *world) ensureTiered(t *topic) {
	if t.tiered {
		return
	}

	w.alter(t, "remote.storage.enable=true", iceberg+"target.lag.ms=2000", iceberg+"column.prefix="+t.prefix)
	t.tiered = true
	w.awaitSetting(t, "remote.storage.enable", "true")
}
