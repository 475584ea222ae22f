package group

// find returns the member that sent a heartbeat, or nil for a new member that may join. It changes nothing. A static
// member may join a full group if it replaces one, and may always rejoin with its own member id.
func (r *roster[M]) find(req *HeartbeatRequest, maxSize int) (M, error) {
	var none M
	joins := req.Epoch == joinEpoch
	m, known := r.members[req.MemberID]
	holder, held := r.static[req.InstanceID]
	ownInstance := held && holder == m

	if req.InstanceID != "" && !ownInstance {
		switch {
		case !joins && held:
			return none, ErrFencedInstance
		case !joins:
			return none, ErrUnknownMember
		case known:
			return none, ErrInvalidRequest // a member cannot change its instance id
		case held && !holder.replaceable():
			return none, ErrUnreleasedInstance
		case held:
			return none, nil
		}
	}

	switch {
	case known:
		return m, m.common().checkEpoch(req.Epoch, req.Owned)
	case !joins:
		return none, ErrUnknownMember
	case len(r.members) >= maxSize:
		return none, ErrGroupFull
	}
	return none, nil
}

// lookup returns the member with a request's member id and instance id.
func (r *roster[M]) lookup(ref MemberRef) (M, error) {
	var none M
	m, known := r.members[ref.MemberID]
	holder, held := r.static[ref.InstanceID]

	switch {
	case held && holder != m:
		return none, ErrFencedInstance
	case !known, ref.InstanceID != "" && !held:
		return none, ErrUnknownMember
	}
	return m, nil
}

// committer returns the member that commits offsets. It returns nil for a client outside the group, which may commit
// while the group is empty.
func (r *roster[M]) committer(ref MemberRef) (M, error) {
	if ref.Generation < 0 && len(r.members) == 0 {
		var none M
		return none, nil
	}
	return r.lookup(MemberRef{MemberID: ref.MemberID})
}

// checkFetch accepts fetches from members in their current epoch, and from clients that name no member.
func (r *roster[M]) checkFetch(ref MemberRef) error {
	if ref.MemberID == "" && ref.Generation < 0 {
		return nil
	}

	m, known := r.members[ref.MemberID]
	if !known {
		return ErrUnknownMember
	}
	return m.checkOffsetEpoch(ref.Generation)
}
