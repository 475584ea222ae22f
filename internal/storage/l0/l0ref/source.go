package l0ref

import "context"

// Source provides the batches that references point to. Fetches and live tables use l0.Cache, a verification uses
// l0.Objects, and a copy uses a file that holds what its round needs of each object.
type Source interface {
	// Read returns the verified batches of a prefix of refs: at least one, or else an error about the first. The caller
	// may change them. A Source that serves only one reader may reuse their memory in its next Read.
	Read(ctx context.Context, refs []Ref) ([][]byte, error)
}
