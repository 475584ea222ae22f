package partition

import (
	"log/slog"
	"time"

	"github.com/korvet-io/korvet/internal/storage/dictionary"
)

// Dependencies are the components that a Manager uses. LocalStore and Log are required.
type Dependencies struct {
	LocalStore LocalStore
	Log        *slog.Logger

	// A Manager outside a broker may leave these out.
	Topics   Topics   // UniformTopics by default, tiered if there is a remote tier
	Cluster  Cluster  // Standalone by default
	Observer Observer // NopObserver by default
	// NotRewound reports whether the Redis with a stream is known to have all that the remote tier has. It may block. By
	// default it is always true.
	NotRewound func(stream string) bool

	// Each of these is nil if the installation lacks it.
	Replicas     Replicator
	Remote       Remote
	L0           L0
	Dictionaries *dictionary.Registry
	EpochMemory  EpochMemory

	// Clock replaces time and randomness in a simulation. It is nil in production.
	Clock *Clock
}

// Topics describes the topic that a partition belongs to. Its methods answer from memory, and must not block.
type Topics interface {
	// MinReplicas returns the topic's min.insync.replicas.
	MinReplicas(Ref) int
	// Tiered reports whether the remote tier may have records of the partition.
	Tiered(Ref) bool
	// Compacted reports whether the partition is compacted in the remote tier.
	Compacted(Ref) bool
	// Mirrored reports whether the topic is a mirror.
	Mirrored(Ref) bool
	// Held reports whether the partition must wait because Redis may have forgotten what the object store knows of its
	// topic.
	Held(Ref) bool
}

// UniformTopics gives the same answers for every partition, and holds none back.
type UniformTopics struct {
	InSyncReplicas int // 0 means 1
	IsTiered       bool
	IsCompacted    bool
	IsMirror       bool
}

func (t UniformTopics) MinReplicas(Ref) int { return max(t.InSyncReplicas, 1) }
func (t UniformTopics) Tiered(Ref) bool     { return t.IsTiered }
func (t UniformTopics) Compacted(Ref) bool  { return t.IsCompacted }
func (t UniformTopics) Mirrored(Ref) bool   { return t.IsMirror }
func (UniformTopics) Held(Ref) bool         { return false }

// Cluster tells which broker leads a partition, and what is known of its earlier leaders. Its methods answer from
// memory, and must not block.
type Cluster interface {
	// Placement returns nil for a partition that is placed on this broker, ErrNotLeader for one placed elsewhere, and
	// ErrUnknownPartition if its topic is deleted.
	Placement(Ref) error
	// PlacedOn returns the owner that a partition is placed on. It may return "" for this broker.
	PlacedOn(Ref) string
	// AssignsEpochs reports whether leader epochs may be assigned ahead of takeovers.
	AssignsEpochs() bool
	// OwnerDead reports whether an owner's process is known to be dead, so that its lease need not be waited for.
	OwnerDead(owner string) bool
	// MayBeForgotten reports whether a partition may have had a leader although Redis has no trace of one. servers is
	// Manager.Servers, or "" if Redis hides its identity. If a topic was created on these very servers, they have seen
	// all of its leaders.
	MayBeForgotten(ref Ref, servers string) bool
}

// Standalone is the Cluster of a Manager that leads every partition. A partition of which Redis has no trace is new.
type Standalone struct {
	OthersDead bool // take a partition without waiting for the lease of its last owner
}

func (Standalone) Placement(Ref) error             { return nil }
func (Standalone) PlacedOn(Ref) string             { return "" }
func (Standalone) AssignsEpochs() bool             { return true }
func (s Standalone) OwnerDead(string) bool         { return s.OthersDead }
func (Standalone) MayBeForgotten(Ref, string) bool { return false }

// Observer receives the partitions' events. Its methods must not block.
type Observer interface {
	AppendDone(records, bytes int, took time.Duration, err error)
	ReadDone(tier string, bytes int, took time.Duration, err error)
	Fenced(result string)
	// Lost reports acknowledged records that are lost for good.
	Lost(Loss)
	// LogStartRaised follows a successful DeleteBefore.
	LogStartRaised(Ref)
	// ValuesCompressed reports the size of a batch's values before and after compression.
	ValuesCompressed(p Ref, plain, stored int)
	// ValueCorrupt counts a stored value that could not be decoded.
	ValueCorrupt(p Ref)
}

// NopObserver ignores every event.
type NopObserver struct{}

func (NopObserver) AppendDone(int, int, time.Duration, error)  {}
func (NopObserver) ReadDone(string, int, time.Duration, error) {}
func (NopObserver) Fenced(string)                              {}
func (NopObserver) Lost(Loss)                                  {}
func (NopObserver) LogStartRaised(Ref)                         {}
func (NopObserver) ValuesCompressed(Ref, int, int)             {}
func (NopObserver) ValueCorrupt(Ref)                           {}

// Clock is a simulation's source of time and randomness. A Manager with a Clock has no ticker: the simulation calls
// Manager.Tick.
type Clock struct {
	Now       func() time.Duration // this broker's monotonic clock
	RedisTime uint64               // used by fences in place of Redis's time, in ms
	Token     func() string        // returns a unique fence token
}

// withDefaults fills in what a Manager outside a broker leaves out.
func (d Dependencies) withDefaults() Dependencies {
	if d.Topics == nil {
		d.Topics = UniformTopics{IsTiered: d.Remote != nil}
	}
	if d.Cluster == nil {
		d.Cluster = Standalone{}
	}
	if d.Observer == nil {
		d.Observer = NopObserver{}
	}
	if d.NotRewound == nil {
		d.NotRewound = func(string) bool { return true }
	}
	if d.L0 == nil {
		d.L0 = noL0{}
	}
	return d
}
