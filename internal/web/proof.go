package web

import (
	"context"

	"github.com/korvet-io/korvet/internal/security"
)

// Proof is what the caller of a request has logged in with.
type Proof int

// The kinds of proof.
const (
	OtherProof    Proof = iota // nothing, a certificate, a session or the shared token
	Password                   // also a token that korvet has issued for one
	ProviderToken              // of the OAuth provider
)

type proofKey struct{}

// ProofOf returns the proof of the request that a context belongs to.
func ProofOf(ctx context.Context) Proof {
	proof, _ := ctx.Value(proofKey{}).(Proof)
	return proof
}

func withProof(ctx context.Context, mechanism string, id *security.Identity) context.Context {
	switch {
	case id.IssueToken != nil:
		return context.WithValue(ctx, proofKey{}, Password)
	case mechanism == "Bearer" && id.Principal != security.User(SharedTokenUser):
		return context.WithValue(ctx, proofKey{}, ProviderToken)
	}
	return ctx
}
