// Package group is the state machine of one consumer group. It implements the classic protocol (JoinGroup, SyncGroup),
// the consumer protocol of KIP-848, migration between the two, streams groups (KIP-1071) and the membership of share
// groups (KIP-932). Consumer groups and streams groups are built on roster.
//
// It is pure: events in, effects out. It does no I/O, reads no clock and draws no random numbers; time comes with each
// event, and ids come from Settings. A Group is not safe for concurrent use: package groupcoord holds one lock per
// group.
//
// # Effects
//
// A method whose response may be delayed takes a Ticket. The response appears exactly once, in the Effects of that call
// or of a later one. Effects.Save holds the changes to store. The caller must store them before it sends the responses
// of the same or any later call. The state machine cannot roll back, so if storing fails the caller discards the Group,
// fails its open tickets with ErrCoordinatorUnavailable, and restores a new one from the stored state.
package group
