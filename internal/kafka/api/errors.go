package api

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/coordinator/group"
	"github.com/korvet-io/korvet/internal/coordinator/streams"
	"github.com/korvet-io/korvet/internal/coordinator/txn"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/internal/share/delivery"
	"github.com/korvet-io/korvet/internal/share/dispatch"
	"github.com/korvet-io/korvet/internal/share/offsets"
	"github.com/korvet-io/korvet/internal/share/sharestore"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// errorKind maps a sentinel error of a lower package to a Kafka error.
type errorKind struct {
	kind error
	code *kerr.Error
	// private is set if the error's details may reveal internals, such as Redis addresses. Clients then get only the
	// sentinel's text.
	private bool
}

// errorCodes is the only mapping from error kinds to Kafka's codes. The first match wins.
var errorCodes = []errorKind{
	// If this broker cannot serve a partition now, the client should refresh its metadata.
	{partition.ErrNotLeader, kerr.NotLeaderForPartition, true},
	{partition.ErrClosed, kerr.NotLeaderForPartition, true},
	{partition.ErrTimeout, kerr.RequestTimedOut, true},
	{partition.ErrFull, kerr.KafkaStorageError, true},
	{partition.ErrDiskFull, kerr.KafkaStorageError, true},
	{partition.ErrNotSaved, kerr.KafkaStorageError, true},
	{partition.ErrStorage, kerr.KafkaStorageError, true},
	{partition.ErrRemote, kerr.KafkaStorageError, true},
	{partition.ErrRemoteUnavailable, kerr.KafkaStorageError, true},
	{partition.ErrNotEnoughReplicas, kerr.NotEnoughReplicas, true},
	{partition.ErrNotEnoughReplicasAfter, kerr.NotEnoughReplicasAfterAppend, true},
	{partition.ErrOffsetOutOfRange, kerr.OffsetOutOfRange, false},
	{partition.ErrOutOfOrderSequence, kerr.OutOfOrderSequenceNumber, false},
	{partition.ErrInvalidProducerEpoch, kerr.InvalidProducerEpoch, false},
	{partition.ErrInvalidTxnState, kerr.InvalidTxnState, false},
	{partition.ErrCoordinatorFenced, kerr.TransactionCoordinatorFenced, false},
	{partition.ErrInvalidRecord, kerr.InvalidRecord, false},
	{partition.ErrCorruptValue, kerr.CorruptMessage, false},
	{partition.ErrTooLarge, kerr.MessageTooLarge, false},
	{partition.ErrUnknownPartition, kerr.UnknownTopicOrPartition, false},
	{partition.ErrFencedLeaderEpoch, kerr.FencedLeaderEpoch, false},
	{partition.ErrUnknownLeaderEpoch, kerr.UnknownLeaderEpoch, false},

	{batch.ErrCorrupt, kerr.CorruptMessage, false},
	{batch.ErrInvalidRecord, kerr.InvalidRecord, false},
	{batch.ErrInvalidTimestamp, kerr.InvalidTimestamp, false},
	{batch.ErrUnsupportedCompression, kerr.UnsupportedCompressionType, false},
	{batch.ErrTooLarge, kerr.MessageTooLarge, false},

	{metadata.ErrTopicExists, kerr.TopicAlreadyExists, false},
	{metadata.ErrUnknownTopic, kerr.UnknownTopicOrPartition, false},
	{metadata.ErrUnknownTopicID, kerr.UnknownTopicID, false},
	{metadata.ErrVersionConflict, kerr.RequestTimedOut, true}, // every retry lost to a concurrent change
	{metadata.ErrTableDropPending, kerr.InvalidConfig, false},
	{topicconfig.ErrProtected, kerr.TopicDeletionDisabled, false},
	{metadata.ErrProtectionUnknown, kerr.TopicDeletionDisabled, false},
	{metadata.ErrTooManyConfigs, kerr.PolicyViolation, false},
	{metadata.ErrSuperseded, kerr.NotLeaderForPartition, true},

	{metadata.ErrStale, kerr.RequestTimedOut, true},
	{metadata.ErrInvalidHash, kerr.KafkaStorageError, false},
	{acl.ErrInvalid, kerr.InvalidRequest, false},
	{acl.ErrTooMany, kerr.PolicyViolation, false},
	{quota.ErrInvalid, kerr.InvalidRequest, false},
	{quota.ErrTooMany, kerr.PolicyViolation, false},

	{group.ErrUnknownMember, kerr.UnknownMemberID, false},
	{group.ErrIllegalGeneration, kerr.IllegalGeneration, false},
	{group.ErrRebalanceInProgress, kerr.RebalanceInProgress, false},
	{group.ErrInconsistentProtocol, kerr.InconsistentGroupProtocol, false},
	{group.ErrFencedInstance, kerr.FencedInstanceID, false},
	{group.ErrMemberIDRequired, kerr.MemberIDRequired, false},
	{group.ErrInvalidSession, kerr.InvalidSessionTimeout, false},
	{group.ErrInvalidGroupID, kerr.InvalidGroupID, false},
	{group.ErrGroupFull, kerr.GroupMaxSizeReached, false},
	{group.ErrNonEmpty, kerr.NonEmptyGroup, false},
	{group.ErrNotFound, kerr.GroupIDNotFound, false},
	{group.ErrSubscribed, kerr.GroupSubscribedToTopic, false},
	{group.ErrInvalidRequest, kerr.InvalidRequest, false},
	{group.ErrFencedMemberEpoch, kerr.FencedMemberEpoch, false},
	{group.ErrStaleMemberEpoch, kerr.StaleMemberEpoch, false},
	{group.ErrUnreleasedInstance, kerr.UnreleasedInstanceID, false},
	{group.ErrUnsupportedAssignor, kerr.UnsupportedAssignor, false},
	{group.ErrInvalidRegexp, kerr.InvalidRegularExpression, false},
	{group.ErrUnsupportedVersion, kerr.UnsupportedVersion, false},
	{group.ErrMetadataTooLarge, kerr.OffsetMetadataTooLarge, false},
	{group.ErrUnsupportedMigration, kerr.GroupIDNotFound, false}, // the group uses the other protocol
	{streams.ErrInvalidTopology, kerr.StreamsInvalidTopology, false},
	{group.ErrNotCoordinator, kerr.NotCoordinator, true},
	{group.ErrCoordinatorUnavailable, kerr.CoordinatorNotAvailable, true},
	{group.ErrLoading, kerr.CoordinatorLoadInProgress, true},

	{delivery.ErrInvalidAck, kerr.InvalidRequest, false},
	{delivery.ErrRecordState, kerr.InvalidRecordState, false},
	{delivery.ErrCorrupt, kerr.CorruptMessage, false},
	{dispatch.ErrSessionNotFound, kerr.ShareSessionNotFound, false},
	{dispatch.ErrSessionEpoch, kerr.InvalidShareSessionEpoch, false},
	{dispatch.ErrSessionLimit, kerr.ShareSessionLimitReached, false},
	{dispatch.ErrNotAssigned, kerr.UnknownTopicOrPartition, false},
	{offsets.ErrNoOffsets, kerr.UnknownTopicOrPartition, false},
	{sharestore.ErrUnavailable, kerr.RequestTimedOut, true},

	{txn.ErrConcurrent, kerr.ConcurrentTransactions, true},
	{txn.ErrNotCoordinator, kerr.NotCoordinator, true},
	{txn.ErrUnavailable, kerr.CoordinatorNotAvailable, true},
	{txn.ErrUnknownProducer, kerr.InvalidProducerIDMapping, false},
	{txn.ErrFenced, kerr.ProducerFenced, false},
	{txn.ErrInvalidState, kerr.InvalidTxnState, false},
	{txn.ErrNotAdded, kerr.TransactionAbortable, false},
	{txn.ErrInterrupted, kerr.TransactionAbortable, false},
	{txn.ErrNotFound, kerr.TransactionalIDNotFound, false},
	{txn.ErrInvalidID, kerr.InvalidRequest, false},
	{txn.ErrInvalidTimeout, kerr.InvalidTransactionTimeout, false},
	{txn.ErrTooLarge, kerr.PolicyViolation, false},
	{txn.ErrTooManyIDs, kerr.PolicyViolation, false},
	{txn.ErrTooManyOpen, kerr.PolicyViolation, false},

	// Order matters. These follow the group errors, which wrap them but have their own codes. They precede
	// metadata.ErrUnavailable, which means that the write may have been applied.
	{metadata.ErrFull, kerr.KafkaStorageError, true},
	{metadata.ErrNotSaved, kerr.KafkaStorageError, true},
	{metadata.ErrNotDurable, kerr.RequestTimedOut, true},
	{metadata.ErrUnavailable, kerr.RequestTimedOut, true},

	{context.DeadlineExceeded, kerr.RequestTimedOut, true},
	{context.Canceled, kerr.RequestTimedOut, true},
}

var deniedCodes = map[acl.ResourceType]*kerr.Error{
	acl.Topic:           kerr.TopicAuthorizationFailed,
	acl.Group:           kerr.GroupAuthorizationFailed,
	acl.Cluster:         kerr.ClusterAuthorizationFailed,
	acl.TransactionalID: kerr.TransactionalIDAuthorizationFailed,
}

// codedError is an error with an explicit Kafka code and a message for the client.
type codedError struct {
	code *kerr.Error
	text string
}

func (r *codedError) Error() string { return r.text }
func (r *codedError) Unwrap() error { return r.code }

func refuse(code *kerr.Error, format string, args ...any) error {
	return &codedError{code: code, text: fmt.Sprintf(format, args...)}
}

// classify returns the Kafka error for err, and the matching entry of errorCodes if there is one. An unrecognized error
// becomes KAFKA_STORAGE_ERROR, which clients retry. It is never UNKNOWN_SERVER_ERROR, which they treat as fatal.
func classify(err error) (code *kerr.Error, kind *errorKind) {
	var invalid *topicconfig.InvalidError
	if errors.As(err, &invalid) {
		return kerr.InvalidConfig, nil
	}
	if denied, ok := errors.AsType[*acl.DeniedError](err); ok {
		return deniedCodes[denied.Resource], nil
	}
	var coded *kerr.Error
	if errors.As(err, &coded) {
		return coded, nil
	}
	for i := range errorCodes {
		if errors.Is(err, errorCodes[i].kind) {
			return errorCodes[i].code, &errorCodes[i]
		}
	}
	return kerr.KafkaStorageError, &unknownKind
}

// unknownKind is the kind of unrecognized errors, which indicate a bug in the broker.
var unknownKind = errorKind{errors.New("internal error"), kerr.KafkaStorageError, true}

// errorCode returns Kafka's error code for err, 0 for nil.
func errorCode(err error) int16 {
	if err == nil {
		return 0
	}
	code, _ := classify(err)
	return code.Code
}

// fetchErrorCode is errorCode for a partition of a Fetch. Java's consumer fails on codes that Kafka never returns for
// Fetch, so REQUEST_TIMED_OUT becomes a code that triggers a metadata refresh.
func fetchErrorCode(err error) int16 {
	return replaceCode(errorCode(err), kerr.RequestTimedOut, kerr.NotLeaderForPartition)
}

// metadataErrorCode is errorCode for a topic in Metadata, where clients retry LEADER_NOT_AVAILABLE.
func metadataErrorCode(err error) int16 {
	return replaceCode(errorCode(err), kerr.RequestTimedOut, kerr.LeaderNotAvailable)
}

func replaceCode(code int16, from, to *kerr.Error) int16 {
	if code == from.Code {
		return to.Code
	}
	return code
}

// maxMessage bounds an error message in bytes. A message may quote client input, and non-flexible versions encode its
// length in two bytes.
const maxMessage = 1000

// publicCauses are appended to the message of a private kind, because an operator can act on them.
var publicCauses = []error{metadata.ErrFull, metadata.ErrNotSaved}

// errorMessage returns the text that goes with an error code where the protocol has a place for it; nil for nil.
func errorMessage(err error) *string {
	if err == nil {
		return nil
	}
	text := err.Error()
	if _, kind := classify(err); kind != nil && kind.private {
		text = kind.kind.Error()
		for _, cause := range publicCauses {
			if errors.Is(err, cause) && kind.kind != cause {
				text += ": " + cause.Error()
			}
		}
	}
	if len(text) > maxMessage {
		text = strings.ToValidUTF8(text[:maxMessage], "") + "..."
	}
	return &text
}
