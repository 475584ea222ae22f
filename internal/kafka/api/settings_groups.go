package api

// GroupSettings are the broker settings that the group APIs use. The coordinator has the settings of groups themselves.
type GroupSettings struct {
	// OffsetMetadataMax bounds a committed offset's metadata, in characters (offset.metadata.max.bytes).
	OffsetMetadataMax int
	// MaxMemberMetadataBytes bounds a member's protocols or subscription, which are stored for as long as the member.
	MaxMemberMetadataBytes int
}
