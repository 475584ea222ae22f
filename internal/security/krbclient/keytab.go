package krbclient

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/jcmturner/gokrb5/v8/messages"
)

// ReadKeytab reads a keytab that holds at least one key.
func ReadKeytab(path string) (*keytab.Keytab, error) {
	data, err := readFile(strings.TrimPrefix(path, "FILE:"))
	if err != nil {
		return nil, fmt.Errorf("read keytab: %w", err)
	}

	keys := keytab.New()
	err = Guard(func() error { return keys.Unmarshal(data) })
	if err != nil || len(keys.Entries) == 0 {
		// The library's error is left out, because it quotes the keys.
		return nil, fmt.Errorf("read keytab %s: the file is empty, incomplete or not a keytab", path)
	}

	// Of several keys, gokrb5 takes the one that was written last. The highest version is the current one.
	for i, entry := range keys.Entries {
		keys.Entries[i].Timestamp = time.Unix(int64(entry.KVNO), 0)
	}
	return keys, nil
}

// Principals returns the principals that a keytab has keys for, with their realms.
func Principals(keys *keytab.Keytab) []string {
	var names []string
	for _, entry := range keys.Entries {
		names = append(names, entry.Principal.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ticketFromKeytab asks the KDC for a ticket-granting ticket.
func ticketFromKeytab(s *settings, path, principal string) (*credentials.Credential, error) {
	keys, err := ReadKeytab(path)
	if err != nil {
		return nil, err
	}

	conf := s.clientConfig()
	first := keys.Entries[0].Principal
	name, realm, _ := strings.Cut(cmp.Or(principal, first.String()), "@")
	realm = cmp.Or(realm, conf.LibDefaults.DefaultRealm, first.Realm)
	principal = name + "@" + realm
	if known := Principals(keys); !slices.Contains(known, principal) {
		return nil, fmt.Errorf("keytab %s has no key for %s, only for %s", path, principal, strings.Join(known, ", "))
	}

	// Active Directory does not answer the negotiation of FAST.
	asker := client.NewWithKeytab(name, realm, keys, conf, client.DisablePAFXFAST(true))
	permitted := conf.LibDefaults.DefaultTktEnctypeIDs
	own := sortOwnKeysFirst(permitted, keys, principal)
	if own == 0 {
		return nil, fmt.Errorf("keytab %s has no AES key for %s that %s permits", path, principal, s.paths)
	}

	// The first request names only the keytab's types, so that no KDC can reply with a key that the keytab lacks. But
	// the KDC also takes the session key's type from that list, and its ticket-granting service may have none of them.
	conf.LibDefaults.DefaultTktEnctypeIDs = permitted[:own]
	ticket, err := askForTicket(asker)
	if err != nil && strings.Contains(err.Error(), noCommonTypeCode) {
		conf.LibDefaults.DefaultTktEnctypeIDs = permitted
		ticket, err = askForTicket(asker)
	}
	if err != nil {
		return nil, fmt.Errorf("log in as %s with keytab %s and the KDCs of %s: %w", principal, path, s.paths, err)
	}
	return ticket, nil
}

// sortOwnKeysFirst orders encryption types by the version of a principal's keys, newest first, because a KDC replies
// with the first type that it has a key for. It returns how many of the types the keytab has.
func sortOwnKeysFirst(encryptionTypes []int32, keys *keytab.Keytab, principal string) int {
	ranks := map[int32]int64{} // A type without a key has rank 0, which is below that of a key of version 0.
	for _, entry := range keys.Entries {
		keyType := entry.Key.KeyType
		if entry.Principal.String() == principal && slices.Contains(encryptionTypes, keyType) {
			ranks[keyType] = max(ranks[keyType], int64(entry.KVNO)+1)
		}
	}

	slices.SortStableFunc(encryptionTypes, func(a, b int32) int { return cmp.Compare(ranks[b], ranks[a]) })
	return len(ranks)
}

// askForTicket does what the client's Login does, but tells when the ticket ends, and starts no goroutine to renew it.
func askForTicket(asker *client.Client) (*credentials.Credential, error) {
	realm := asker.Credentials.Domain()
	request, err := messages.NewASReqForTGT(realm, asker.Config, asker.Credentials.CName())
	if err != nil {
		return nil, err
	}

	var reply messages.ASRep
	err = Guard(func() (err error) {
		reply, err = asker.ASExchange(realm, request, 0)
		return err
	})
	if err != nil {
		return nil, err
	}

	part := reply.DecryptedEncPart
	ticket := &credentials.Credential{Key: part.Key, AuthTime: part.AuthTime, StartTime: part.StartTime, EndTime: part.EndTime}
	ticket.Client.Realm = reply.CRealm
	ticket.Client.PrincipalName = reply.CName
	ticket.Server.PrincipalName = reply.Ticket.SName
	ticket.Ticket, err = reply.Ticket.Marshal()
	return ticket, err
}
