package topicconfig

import (
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/record"
)

// Effective holds a topic's resolved settings, parsed once per version of the topic for use on the data path. Times are
// in ms and sizes in bytes. -1 means no limit unless noted otherwise.
type Effective struct {
	Delete  bool // cleanup.policy includes delete
	Compact bool // cleanup.policy includes compact, so records need keys

	Mirror   bool // only copies of another log's records may be appended, at their own offsets
	Mirrored bool // the topic is or was a mirror, so its log may have gaps

	followsSource bool // the mirror's retention is suspended

	MaterializedView bool // only the view's refresher may append

	MaxMessageBytes             int32
	MaxDecompressedMessageBytes int32
	LogAppendTime               bool
	TimestampBeforeMaxMs        int64
	TimestampAfterMaxMs         int64
	AppendTimestampHeader       bool
	Validation                  Validation
	DeadLetters                 bool // share groups may write to it
	MinInsyncReplicas           int  // as configured; the caller caps it by Redis's replicas

	Compression string // of fetched batches: producer, uncompressed, gzip, snappy, lz4 or zstd
	GzipLevel   int    // -1: the library's default
	LZ4Level    int
	ZstdLevel   int

	RetentionMs         int64
	RetentionBytes      int64
	LocalRetentionMs    int64 // -2 is resolved to RetentionMs
	LocalRetentionBytes int64 // -2 is resolved to RetentionBytes
	Segmented           bool  // false: a partition stays one stream
	SegmentBytes        int64
	SegmentMs           int64

	DeleteRetentionMs      int64
	MinCompactionLagMs     int64
	MaxCompactionLagMs     int64
	MinCleanableDirtyRatio float64

	Layout             record.Layout // of new entries
	StorageCompression string        // none, gzip, snappy, lz4 or zstd
	StorageDictionary  bool

	RemoteStorage         bool // always false for a topic that cannot be tiered
	Overflowed            bool // memory pressure has set RemoteStorage
	MayOverflow           bool // memory pressure may do so
	RemoteCopyDisable     bool
	RemoteDeleteOnDisable bool
	// A sealed segment is copied once its newest record is RemoteCopyLagMs old or RemoteCopyLagBytes follow it. 0
	// copies immediately, and -1 disables that condition.
	RemoteCopyLagMs    int64
	RemoteTypedColumns bool // fields of records also become table columns
	columnFormat       ColumnFormat
	deleteMarkers      string  // see Flattening
	unwrapChosen       bool    // the topic or the server names a value for unwrap, even if it is none
	schema             *Schema // knows the storage format, which can rise while these settings are cached
	remoteColumns      string  // see DeclaredColumns
	acceptedMisfits    string  // see AcceptedMisfits
	RemoteClusterBy    string  // the column that merges split files by, if any
	RemoteCopyLagBytes int64
	RemoteTargetLagMs  int64 // how long a record may take to reach the table

	subjects                             Subjects
	keySubjectChosen, valueSubjectChosen bool // the topic or the server has the setting, even if it is empty

	columnPrefix   string
	asksForSchemas bool
	prefixChosen   bool // the topic has the setting, even if it is empty

	KeepsHistory     bool  // rows stay in the table after they have left the log
	TableRetentionMs int64 // for how long after their append, if KeepsHistory
	wantsDrop        bool  // see DropsValues
}

// Effective resolves and parses a topic's settings. own holds the topic's overrides. Unknown or invalid ones, written
// by a newer version or by hand, are ignored so that the topic stays usable.
func (s *Schema) Effective(topic string, own map[string]string) Effective {
	overflowed := Overflowed(own)
	own, _ = s.parseAll(own)
	num := func(name string) int64 { return s.number(topic, own, name) }
	flag := func(name string) bool { return s.flag(topic, own, name) }
	text := func(name string) string { return s.value(topic, own, name) }
	policies := SplitList(text(cleanupPolicy))
	ratio, _ := strconv.ParseFloat(text("min.cleanable.dirty.ratio"), 64)
	e := Effective{
		Delete:                      slices.Contains(policies, "delete"),
		Compact:                     slices.Contains(policies, "compact"),
		MaterializedView:            MaterializedView(own),
		MaxMessageBytes:             int32(num("max.message.bytes")),
		MaxDecompressedMessageBytes: int32(num("max.decompressed.message.bytes")),
		LogAppendTime:               text("message.timestamp.type") == "LogAppendTime",
		TimestampBeforeMaxMs:        num("message.timestamp.before.max.ms"),
		TimestampAfterMaxMs:         num("message.timestamp.after.max.ms"),
		AppendTimestampHeader:       flag("log.append.timestamp.header"),
		Validation:                  Validation(text(SchemaValidationName)),
		DeadLetters:                 flag("errors.deadletterqueue.group.enable"),
		MinInsyncReplicas:           int(num("min.insync.replicas")),
		Compression:                 text(compressionType),
		GzipLevel:                   int(num("compression.gzip.level")),
		LZ4Level:                    int(num("compression.lz4.level")),
		ZstdLevel:                   int(num("compression.zstd.level")),
		RetentionMs:                 num(retentionMs),
		RetentionBytes:              num(retentionBytes),
		LocalRetentionMs:            num(localRetentionMs),
		LocalRetentionBytes:         num(localRetentionBytes),
		SegmentBytes:                num(segmentBytes),
		SegmentMs:                   num(segmentMs),
		DeleteRetentionMs:           num(deleteRetentionMs),
		MinCompactionLagMs:          num(minCompactionLagMs),
		MaxCompactionLagMs:          num(maxCompactionLagMs),
		MinCleanableDirtyRatio:      ratio,
		StorageCompression:          text(storageCompression),
		StorageDictionary:           flag(storageDictionary),
		RemoteStorage:               flag(remoteStorageEnable),
		RemoteCopyDisable:           flag(remoteCopyDisable),
		RemoteDeleteOnDisable:       flag(remoteDeleteOnDisable),
		RemoteCopyLagMs:             num(remoteCopyLagMs),
		RemoteCopyLagBytes:          num(remoteCopyLagBytes),
		RemoteTargetLagMs:           num(targetLagMs),
		remoteColumns:               text(remoteColumns),
		acceptedMisfits:             text(AcceptedMisfits),
	}
	if _, marked := own[storageDictionary]; !marked { // without this setting, values are stored uncompressed
		e.StorageCompression = "none"
	}
	e.RemoteStorage = e.RemoteStorage && !Internal(topic)
	s.resolveOverflow(&e, topic, own, overflowed)
	s.resolveColumns(&e, topic, own)
	s.resolveSubjects(&e, topic, own)
	e.resolveHistory(own)
	e.Layout, _ = s.layout(topic, own)
	e.resolveRetention(s.isSet(topic, own, segmentMs))
	if e.CompactsInTable() {
		e.resolveCompactedTier(num(localRetentionMs) != -2 || num(localRetentionBytes) != -2)
	}
	if !e.Compact { // a default may have made it compacted later
		e.RemoteClusterBy = ClusterBy(own)
	}
	s.resolveMirror(&e, topic, own)
	return e
}

// resolveRetention resolves the retention and segment settings that depend on each other.
func (e *Effective) resolveRetention(segmentMsSet bool) {
	if e.LocalRetentionMs == -2 {
		e.LocalRetentionMs = e.RetentionMs
	}
	if e.LocalRetentionBytes == -2 {
		e.LocalRetentionBytes = e.RetentionBytes
	}
	if e.RemoteCopyLagMs == -1 { // KIP-1241
		e.RemoteCopyLagMs = e.LocalRetentionMs
	}
	if e.RemoteCopyLagBytes == -1 {
		e.RemoteCopyLagBytes = e.LocalRetentionBytes
	}
	// The default segment.ms does not apply if segment.bytes is -1, or if the records would expire before the segment
	// is sealed.
	expiresUnsealed := e.RetentionMs >= 0 && e.SegmentMs > e.RetentionMs
	if !segmentMsSet && (e.SegmentBytes == -1 || expiresUnsealed) {
		e.SegmentMs = -1
	}
	e.Segmented = !e.CompactsInRedis() && (e.SegmentBytes >= 0 || e.SegmentMs >= 0)
	if e.RemoteStorage && !e.Segmented { // only sealed segments are copied
		e.Segmented = true
		e.SegmentBytes, e.SegmentMs = defaultSegmentBytes, defaultSegmentMs
	}
}
