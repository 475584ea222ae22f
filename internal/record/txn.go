package record

// Txn identifies the producer of transactional records. The zero Txn belongs to records outside transactions.
type Txn struct {
	ProducerID    int64
	ProducerEpoch int16
	Transactional bool
}

// Control is the content of a transaction marker (KIP-98).
type Control struct {
	ProducerID       int64
	CoordinatorEpoch int32
	ProducerEpoch    int16
	Commit           bool
}

// Txn returns the producer whose transaction the marker ends.
func (c Control) Txn() Txn { return Txn{c.ProducerID, c.ProducerEpoch, true} }
