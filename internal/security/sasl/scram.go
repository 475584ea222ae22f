package sasl

import (
	"cmp"
	"context"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"strings"

	"github.com/xdg-go/scram"

	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/users"
)

// maxSCRAMBytes bounds a message, which is kept until the login ends.
const maxSCRAMBytes = 4 << 10

// SCRAM returns the mechanism of RFC 5802, without channel binding.
func SCRAM(m users.Mechanism, store *users.Store) security.Mechanism {
	return security.Mechanism{Name: m.String(), Start: func() security.Exchange { return &scramExchange{mechanism: m, store: store} }}
}

// SCRAMFor starts an exchange for a user whom the client has named before, as in PostgreSQL's protocol. The name in
// the client's messages is ignored.
func SCRAMFor(user string, m users.Mechanism, store *users.Store) security.Exchange {
	return &scramExchange{mechanism: m, store: store, user: user}
}

type scramExchange struct {
	mechanism users.Mechanism
	store     *users.Store
	user      string // if it is empty, the first step sets it

	// Set by the first step.
	conversation             *scram.ServerConversation
	credential               users.Credential
	clientFirst, serverFirst string
}

func (e *scramExchange) Step(_ context.Context, message []byte) ([]byte, *security.Identity, error) {
	if len(message) > maxSCRAMBytes {
		return nil, nil, errMalformed
	}
	if e.conversation == nil {
		if err := e.start(string(message)); err != nil {
			return nil, nil, err
		}
		return []byte(e.serverFirst), nil, nil
	}
	reply, err := e.conversation.Step(string(message))
	proven := err == nil && e.conversation.Valid()
	if !proven {
		reply, proven = e.verifyRepeatedNonce(e.credential, string(message))
	}
	if !proven {
		reply, proven = e.verifyPrepared(string(message))
	}
	if !proven {
		reply, proven = e.verifyPersonal(string(message))
	}
	id, err := e.store.Finish(e.user, e.credential, proven)
	if err != nil {
		return nil, nil, err
	}
	return []byte(reply), id, nil
}

func (e *scramExchange) start(clientFirst string) error {
	server, err := e.mechanism.Hash().NewServer(e.lookup)
	if err != nil {
		return err
	}
	conversation := server.NewConversation()
	serverFirst, err := conversation.Step(clientFirst)
	switch {
	case errors.Is(err, security.ErrUnavailable):
		return err
	case err != nil:
		return errMalformed
	}
	e.conversation = conversation
	e.clientFirst, e.serverFirst = clientFirst, serverFirst
	return checkAuthorizationID(conversation.AuthzID(), e.user)
}

func (e *scramExchange) lookup(name string) (scram.StoredCredentials, error) {
	e.user = cmp.Or(e.user, name)
	c, err := e.store.Credential(e.user, e.mechanism)
	e.credential = c
	return scram.StoredCredentials{
		KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}, StoredKey: c.StoredKey, ServerKey: c.ServerKey,
	}, err
}

// verifyRepeatedNonce checks the final message of older librdkafka versions, such as the one in Debian 12's kcat. They put
// their nonce in front of the combined nonce again, which xdg-go/scram rejects. Only that exact message is accepted, with the
// proof of RFC 5802, section 3. The proof still covers the server's nonce, so it cannot be replayed.
func (e *scramExchange) verifyRepeatedNonce(c users.Credential, clientFinal string) (serverFinal string, proven bool) {
	bare, ok := strings.CutPrefix(e.clientFirst, "n,,")
	if !ok {
		return "", false
	}
	_, clientNonce, _ := strings.Cut(bare, ",r=")
	return e.verifyProof(c, clientFinal, clientNonce+e.nonce())
}

// verifyPrepared checks the final message of a client that has normalized a password with SASLprep.
func (e *scramExchange) verifyPrepared(clientFinal string) (serverFinal string, proven bool) {
	prepared, isDifferent := e.credential.AfterSASLprep()
	if !isDifferent {
		return "", false
	}
	return e.verifyProof(prepared, clientFinal, e.nonce())
}

// verifyPersonal tries the user's personal passwords, which have the salt that the client has been sent. The one that
// matches becomes the exchange's credential.
func (e *scramExchange) verifyPersonal(clientFinal string) (serverFinal string, proven bool) {
	for _, c := range e.store.PersonalCredentials(e.user, e.mechanism) {
		serverFinal, proven = e.verifyProof(c, clientFinal, e.nonce())
		if !proven {
			serverFinal, proven = e.verifyRepeatedNonce(c, clientFinal)
		}
		if proven {
			e.credential = c
			return serverFinal, true
		}
	}
	return "", false
}

// nonce returns the client's and the server's together.
func (e *scramExchange) nonce() string {
	nonce, _, _ := strings.Cut(strings.TrimPrefix(e.serverFirst, "r="), ",")
	return nonce
}

// verifyProof accepts only a final message with the first one's header, this nonce, and a proof for the credential.
func (e *scramExchange) verifyProof(c users.Credential, clientFinal, nonce string) (serverFinal string, proven bool) {
	binding, rest, _ := strings.Cut(e.clientFirst, ",")
	authorizationID, bare, _ := strings.Cut(rest, ",")
	header := binding + "," + authorizationID + ","
	withoutProof := "c=" + base64.StdEncoding.EncodeToString([]byte(header)) + ",r=" + nonce

	encoded, isExpected := strings.CutPrefix(clientFinal, withoutProof+",p=")
	proof, err := base64.StdEncoding.DecodeString(encoded)
	if !isExpected || err != nil || len(proof) != e.mechanism.Hash()().Size() {
		return "", false
	}

	authMessage := bare + "," + e.serverFirst + "," + withoutProof
	clientKey := e.mechanism.HMAC(c.StoredKey, authMessage)
	subtle.XORBytes(clientKey, clientKey, proof)
	if !c.Accepts(clientKey) {
		return "", false
	}
	return "v=" + base64.StdEncoding.EncodeToString(e.mechanism.HMAC(c.ServerKey, authMessage)), true
}
