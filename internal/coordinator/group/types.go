package group

import (
	"time"

	"github.com/google/uuid"
)

// Settings are the broker's settings for groups.
type Settings struct {
	MinSession   time.Duration // group.min.session.timeout.ms
	MaxSession   time.Duration // group.max.session.timeout.ms
	InitialDelay time.Duration // group.initial.rebalance.delay.ms
	MaxSize      int           // group.max.size: members of a classic group

	ConsumerSession   time.Duration // group.consumer.session.timeout.ms
	ConsumerHeartbeat time.Duration // group.consumer.heartbeat.interval.ms
	ConsumerMaxSize   int           // group.max.size
	Assignors         []string      // group.consumer.assignors; the first is the default
	Migration         Migration     // group.consumer.migration.policy
	// AssignmentInterval is the minimum time between two target assignments of a consumer group, so that a burst of
	// joins causes only a few: group.consumer.assignment.interval.ms (KIP-1263). With 0, each change is assigned at
	// once.
	AssignmentInterval time.Duration

	ShareSession   time.Duration // group.share.session.timeout.ms
	ShareHeartbeat time.Duration // group.share.heartbeat.interval.ms
	ShareMaxSize   int           // group.share.max.size

	Streams StreamsSettings

	// NewID returns the unique random part of a member id.
	NewID func() string
}

// Migration says in which directions a non-empty group may change its protocol.
type Migration string

// The values of group.consumer.migration.policy.
const (
	Bidirectional Migration = "bidirectional"
	Upgrade       Migration = "upgrade"
	Downgrade     Migration = "downgrade"
	NoMigration   Migration = "disabled"
)

// Type is a group's protocol.
type Type string

// The types as ListGroups names them (KIP-848).
const (
	Classic  Type = "classic"
	Consumer Type = "consumer"
	Share    Type = "share"
	Streams  Type = "streams"
)

// State is a group's state, as DescribeGroups and ListGroups name it.
type State string

// The states of classic groups, then those of consumer and streams groups.
const (
	Empty               State = "Empty"
	PreparingRebalance  State = "PreparingRebalance"
	CompletingRebalance State = "CompletingRebalance"
	Stable              State = "Stable"
	Dead                State = "Dead"
	Assigning           State = "Assigning"
	Reconciling         State = "Reconciling"
	NotReady            State = "NotReady" // a streams group whose topics are missing or do not fit
)

// Ticket identifies a request that waits for its response.
type Ticket uint64

// Effects collects the responses and changes that events produce, in order. See the package comment.
type Effects struct {
	Joins      []JoinResult
	Syncs      []SyncResult
	Heartbeats []HeartbeatResult // of the consumer protocol
	Save       *Changes          // nil: nothing to store
}

// Client identifies a member's client in descriptions.
type Client struct {
	ID   string // client.id
	Host string // "/" and the address, as Kafka shows it
}

// Protocol is one of a member's protocols, with the metadata for it: for consumers an assignor and a subscription.
type Protocol struct {
	Name     string
	Metadata []byte
}

// JoinRequest is a JoinGroup.
type JoinRequest struct {
	MemberID   string
	InstanceID string // empty: not static
	Client     Client
	Session    time.Duration
	Rebalance  time.Duration // v0 has none and uses the session timeout
	Type       string        // protocol type
	Protocols  []Protocol    // in the order of preference
	Reason     string
	// RequireMemberID is set if a member without an id must be issued one and join again (v4, KIP-394).
	RequireMemberID bool
	// SkipAssignment is set if the response can tell a leader to skip the assignment (v9, KIP-814).
	SkipAssignment bool
}

// JoinResponse is the response to a JoinGroup.
type JoinResponse struct {
	Err            error
	Generation     int32 // -1 with an error
	ProtocolType   string
	Protocol       string
	Leader         string
	MemberID       string
	SkipAssignment bool
	Members        []JoinMember // for the leader
}

// JoinMember describes a member to the leader.
type JoinMember struct {
	MemberID, InstanceID string
	Metadata             []byte
}

// JoinResult completes a ticket of Join.
type JoinResult struct {
	To Ticket
	JoinResponse
}

// MemberRef names a member, as Heartbeat, SyncGroup and OffsetCommit do.
type MemberRef struct {
	MemberID   string
	InstanceID string // empty: not given
	Generation int32  // or member epoch
}

// SyncRequest is a SyncGroup.
type SyncRequest struct {
	MemberRef
	Type, Protocol string            // v5; empty: not given
	HasProtocol    bool              // Type and Protocol were given, maybe null
	Assignments    map[string][]byte // by member id
}

// SyncResponse is the response to a SyncGroup.
type SyncResponse struct {
	Err            error
	Type, Protocol string
	Assignment     []byte
}

// SyncResult completes a ticket of Sync.
type SyncResult struct {
	To Ticket
	SyncResponse
}

// LeavingMember names a member that leaves.
type LeavingMember struct {
	MemberID, InstanceID string
	Reason               string
}

// LeftMember is the result for one LeavingMember.
type LeftMember struct {
	MemberID, InstanceID string
	Err                  error
}

// TopicPartitions are partitions of one topic, in ascending order.
type TopicPartitions struct {
	Topic      uuid.UUID
	Partitions []int32
}

// HeartbeatRequest is a ConsumerGroupHeartbeat. A nil pointer means that the field is unchanged since the last
// heartbeat.
type HeartbeatRequest struct {
	MemberID   string
	Epoch      int32 // 0 joins, -1 leaves, -2 leaves temporarily (static members)
	InstanceID string
	Rack       *string
	Rebalance  time.Duration // -1 ms: not changed
	Topics     *[]string
	Regexp     *string // empty removes the subscription
	Assignor   *string
	Owned      *[]TopicPartitions
	Client     Client
	// Filter limits the topics that the member's regular expression matches. Nil allows all.
	Filter TopicFilter
	// MintMemberID is set if the coordinator issues a joining member's id (v0). v1 clients generate their own.
	MintMemberID bool
	// Streams is set in a StreamsGroupHeartbeat.
	Streams *StreamsRequest
}

// HeartbeatResponse is the response to a ConsumerGroupHeartbeat.
type HeartbeatResponse struct {
	Err        error
	MemberID   string
	Epoch      int32
	Interval   time.Duration
	Assignment *[]TopicPartitions // nil: unchanged
	Streams    *StreamsResponse   // set if a StreamsGroupHeartbeat succeeds
}

// HeartbeatResult completes a ticket of ConsumerHeartbeat.
type HeartbeatResult struct {
	To Ticket
	HeartbeatResponse
}

// Topic is what assignors need of a topic.
type Topic struct {
	Name       string
	ID         uuid.UUID
	Partitions int32
}

// Image is an immutable view of the cluster's topics.
type Image interface {
	Topic(name string) (Topic, bool)
	ByID(id uuid.UUID) (Topic, bool)
	// All lists the topics in the order of their names. It must not be changed.
	All() []Topic
	// Version differs between views that differ.
	Version() uint64
}

// Changes are the parts of a group to store: the group record and the records of changed members. The records are
// opaque to the store.
type Changes struct {
	// Generation is the generation or group epoch. Commits of older ones are rejected.
	Generation int32
	Group      []byte            // the group record; nil: unchanged
	Members    map[string][]byte // by member id
	Gone       []string          // ids of removed members
}

// Stored is a group's stored state.
type Stored struct {
	Generation int32
	Group      []byte // the group record; nil if the group has only offsets
	Members    map[string][]byte
}

// Description is what DescribeGroups, ConsumerGroupDescribe and ListGroups show.
type Description struct {
	ID              string
	Type            Type
	State           State
	ProtocolType    string
	Protocol        string // classic: the selected protocol; consumer: the assignor
	Epoch           int32  // generation of a classic group
	AssignmentEpoch int32
	Since           time.Time // when the state began
	Members         []MemberDescription
	ShareTopics     []uuid.UUID         // those that a share group may have offsets in, sorted; must not be changed
	Streams         *StreamsDescription // set by Describe in a streams group
}

// MemberDescription describes one member.
type MemberDescription struct {
	MemberID, InstanceID string
	Client               Client
	Rack                 string
	// Set in classic groups.
	Metadata, Assignment []byte
	// Set in consumer groups.
	Epoch    int32
	Topics   []string
	Regexp   string
	Assigned []TopicPartitions
	Target   []TopicPartitions
	Classic  bool // a member of the classic protocol in a consumer group
	// Set in streams groups, with Epoch.
	Streams *StreamsMemberDescription
}
