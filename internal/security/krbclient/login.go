// Package krbclient logs in to Kerberos with a keytab or a ticket cache, and stays logged in.
package krbclient

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/messages"
	"github.com/jcmturner/gokrb5/v8/types"
)

const (
	// retryPause spares the KDC after a failed login.
	retryPause = time.Second
	// renewalPause is the longest time between two attempts to replace a ticket that is still valid.
	renewalPause = time.Minute

	// These codes are found by their names, because gokrb5 returns only the text of the KDC's error.
	wrongKeyCode     = "KDC_ERR_PREAUTH_FAILED"
	noCommonTypeCode = "KDC_ERR_ETYPE_NOSUPP"
)

// Options say who logs in. The zero value uses the ticket that kinit has left.
type Options struct {
	// Principal may lack the realm. By default it is the first of the keytab, or the owner of the ticket cache.
	Principal string
	// Keytab is a path. Without it, the ticket cache is used.
	Keytab string
	// Cache names the ticket cache. The default is $KRB5CCNAME, or else that of krb5.conf.
	Cache string
	// Config is the path of krb5.conf. The default is $KRB5_CONFIG, or else /etc/krb5.conf.
	Config string
	// Now is time.Now by default.
	Now func() time.Time
}

// Login keeps a principal logged in. It is safe for concurrent use, and need not be closed.
type Login struct {
	options Options

	mu      sync.Mutex
	client  *client.Client
	ticket  *credentials.Credential // the ticket-granting ticket of client
	renewAt time.Time
	failure error // of the last attempt to log in
}

// New returns a Login, which reads no file and asks no KDC until it is used.
func New(o Options) *Login {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Login{options: o}
}

// Client returns a client with a valid ticket. It is cheap, and returns the same client for half of the ticket's life.
// Then it reads the files again and returns a new client, or the old one for as long as that fails and the ticket lasts.
//
// A client does not renew itself. Call Client before each use, and replace what was built on an earlier one.
func (l *Login) Client() (*client.Client, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.current()
}

// Ticket is what a client needs to log in to one service.
type Ticket struct {
	Client     *client.Client
	Ticket     messages.Ticket
	SessionKey types.EncryptionKey
}

// ServiceTicket returns a ticket for a service such as kafka/broker.example.com.
func (l *Login) ServiceTicket(service string) (Ticket, error) {
	// The lock is held throughout, because gokrb5 shuffles its list of KDCs in place.
	l.mu.Lock()
	defer l.mu.Unlock()

	current, err := l.current()
	if err != nil {
		return Ticket{}, err
	}
	return serviceTicket(current, service)
}

func serviceTicket(c *client.Client, service string) (Ticket, error) {
	t := Ticket{Client: c}
	err := Guard(func() (err error) {
		t.Ticket, t.SessionKey, err = c.GetServiceTicket(service)
		return err
	})
	if err != nil {
		return Ticket{}, fmt.Errorf("get a Kerberos ticket for %s: %w", service, err)
	}
	return t, nil
}

// ReplaceServiceTicket asks the KDC for a new ticket for a service whose key may have changed. If that fails, the
// present ticket stays in use.
func (l *Login) ReplaceServiceTicket(service string) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.client == nil {
		return
	}
	fresh, err := client.NewFromCCache(cacheOf(l.ticket), l.client.Config)
	if err != nil {
		return
	}
	if _, err := serviceTicket(fresh, service); err == nil {
		l.client = fresh
	}
}

// ForgetServiceTickets replaces the client by one that asks the KDC for each service again. Call it when a service
// refuses a ticket, because the service's key may have changed.
func (l *Login) ForgetServiceTickets() {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.client == nil {
		return
	}
	if fresh, err := client.NewFromCCache(cacheOf(l.ticket), l.client.Config); err == nil {
		l.client = fresh
	}
}

func (l *Login) current() (*client.Client, error) {
	if !l.options.Now().Before(l.renewAt) {
		l.renew()
	}

	if l.failure != nil && l.remaining() <= 0 {
		return nil, l.failure
	}
	return l.client, nil
}

func (l *Login) remaining() time.Duration {
	if l.ticket == nil {
		return 0
	}
	return l.ticket.EndTime.Sub(l.options.Now())
}

func (l *Login) renew() {
	l.failure = l.logIn()

	pause := l.remaining() / 2
	if l.failure != nil {
		pause = min(max(pause, retryPause), renewalPause)
	}
	if l.failure != nil && strings.Contains(l.failure.Error(), wrongKeyCode) {
		l.failure = fmt.Errorf("%w: the KDC has another key, so export the keytab again", l.failure)
		pause = renewalPause // A KDC may lock the principal after a few such attempts.
	}

	// Round drops the monotonic clock, which stands still while a machine is suspended.
	l.renewAt = l.options.Now().Add(pause).Round(0)
}

func (l *Login) logIn() error {
	s, err := loadSettings(l.options.Config)
	if err != nil {
		return err
	}

	ticket, err := l.obtainTicket(s)
	if err != nil {
		return err
	}
	if l.ticket != nil && bytes.Equal(ticket.Ticket, l.ticket.Ticket) {
		return nil
	}

	fresh, err := client.NewFromCCache(cacheOf(ticket), s.clientConfig())
	if err != nil {
		return fmt.Errorf("use the ticket of %s: %w", ticket.Client.PrincipalName.PrincipalNameString(), err)
	}
	l.client = fresh
	l.ticket = ticket
	return nil
}

func (l *Login) obtainTicket(s *settings) (*credentials.Credential, error) {
	o := l.options
	if o.Keytab != "" {
		return ticketFromKeytab(s, o.Keytab, o.Principal)
	}

	path, err := s.cachePath(o.Cache)
	if err != nil {
		return nil, err
	}
	return ticketFromCache(path, o.Principal, o.Now())
}

func cacheOf(ticket *credentials.Credential) *credentials.CCache {
	return &credentials.CCache{DefaultPrincipal: ticket.Client, Credentials: []*credentials.Credential{ticket}}
}

// Guard runs a call of gokrb5, which panics on some malformed input, and returns a panic as an error.
func Guard(call func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("malformed Kerberos data: %v", cause)
		}
	}()
	return call()
}
