package postgres

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/security"
)

// loginTimeout is how long a connection may take from its start to its first prompt.
const loginTimeout = 10 * time.Second

// The first message of a connection begins with a version of the protocol, or with one of these.
const (
	cancelCode = 80877102
	tlsCode    = 80877103
	gssCode    = 80877104
)

func (s *Server) serveConnection(ctx context.Context, socket net.Conn) {
	w := newWire(ctx, socket)
	timer := time.AfterFunc(loginTimeout, func() { w.end(errClientGone) })
	endLogin := sync.OnceFunc(func() {
		timer.Stop()
		s.starting.Release(1)
	})
	defer endLogin()
	defer func() {
		if cause := recover(); cause != nil {
			w.close(s.reportPanic(cause))
		}
	}()

	c, err := s.startSession(w)
	if err == nil {
		endLogin()
		err = c.serve()
	}
	w.close(err)
}

// reportPanic keeps a bug that a client's input has revealed from stopping the broker.
func (s *Server) reportPanic(cause any) error {
	s.opt.Log.Error("a PostgreSQL connection has failed", "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
	return sqlstate.New(sqlstate.InternalError, "internal error: see the broker's log")
}

// startSession returns a registered session, which must be served.
func (s *Server) startSession(w *wire) (*session, error) {
	parameters, err := s.negotiate(w)
	switch {
	case err != nil:
		return nil, err
	case parameters["user"] == "":
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "no user name specified in startup packet")
	case !s.opt.IsReady():
		return nil, sqlstate.New(sqlstate.CannotConnectNow, "the database system is starting up").
			WithHint("The broker's /readyz says what it waits for.")
	}

	identity, err := s.opt.Logins.logIn(w, parameters["user"])
	if err != nil {
		return nil, err
	}
	remote, _ := netip.ParseAddrPort(w.socket.RemoteAddr().String())
	caller := security.Caller{Principal: identity.Principal, Address: remote.Addr().Unmap().WithZone(""), Route: ListenerName}
	w.ctx = security.WithCaller(w.ctx, caller)
	if err := s.admit(w.ctx, parameters); err != nil {
		return nil, err
	}

	c := newSession(s, w, identity, parameters["user"])
	_, _ = rand.Read(c.key.SecretKey)
	w.send(&pgproto3.AuthenticationOk{})
	if err := c.applyStartupSettings(parameters); err != nil {
		return nil, err
	}
	return c, s.register(c)
}

func (s *Server) admit(ctx context.Context, parameters map[string]string) error {
	if err := s.opt.Refuse(ctx); err != nil {
		return sqlstate.New(sqlstate.InvalidAuthorization, "%v", err)
	}

	// Clients that are given no database ask for one with the user's name, and tools list databases through postgres.
	database := parameters["database"]
	if !slices.Contains([]string{s.opt.Database, "", "postgres", parameters["user"]}, database) {
		return sqlstate.New(sqlstate.InvalidCatalogName, "database %.100q does not exist", database).
			WithHint(fmt.Sprintf("This cluster's database is %q.", s.opt.Database))
	}
	return nil
}

// negotiate responds to the requests for encryption, and returns the parameters of the startup message.
func (s *Server) negotiate(w *wire) (map[string]string, error) {
	asked := map[uint32]bool{}
	for {
		body, err := readFirstMessage(w)
		if err != nil {
			return nil, err
		}

		code := binary.BigEndian.Uint32(body)
		switch {
		case code == cancelCode:
			var request pgproto3.CancelRequest
			if request.Decode(body) == nil {
				s.cancel(&request)
			}
			return nil, errClientGone
		case asked[code] || (code != tlsCode && code != gssCode):
			return s.readStartup(w, body)
		case code == tlsCode && s.opt.TLS != nil:
			err = s.startTLS(w)
		default:
			w.output = append(w.output, 'N')
			w.flush()
		}
		if err != nil {
			return nil, err
		}
		asked[code] = true
	}
}

func readFirstMessage(w *wire) ([]byte, error) {
	length, err := w.readLength()
	if err == nil && (length < 4 || length > maxLoginBytes) {
		err = sqlstate.New(sqlstate.ProtocolViolation, "invalid length of startup packet: this port speaks PostgreSQL's protocol")
	}
	if err != nil {
		return nil, err
	}
	return w.readBody(length)
}

func (s *Server) startTLS(w *wire) error {
	// Bytes that arrived before the handshake may be from somebody on the way.
	if w.input.Buffered() > 0 {
		return sqlstate.New(sqlstate.ProtocolViolation, "received unencrypted data after SSL request")
	}
	w.output = append(w.output, 'S')
	w.flush()

	encrypted := tls.Server(w.socket, s.opt.TLS)
	if err := encrypted.HandshakeContext(w.ctx); err != nil {
		s.opt.Logins.record(w, security.TLSMechanism, nil, security.HandshakeFailure(err.Error()))
		return errClientGone
	}
	w.socket = encrypted
	w.input = bufio.NewReaderSize(encrypted, idleBytes)
	return nil
}

// readStartup accepts any version 3.x of the protocol, and offers 3.0.
func (s *Server) readStartup(w *wire, body []byte) (map[string]string, error) {
	major, minor := binary.BigEndian.Uint16(body), binary.BigEndian.Uint16(body[2:])
	_, isEncrypted := w.socket.(*tls.Conn)
	switch {
	case major != 3:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "unsupported frontend protocol %d.%d: server supports 3.0", major, minor)
	case s.opt.TLS != nil && !isEncrypted:
		return nil, sqlstate.New(sqlstate.InvalidAuthorization, "this port requires TLS: connect with sslmode=verify-full")
	}

	var startup pgproto3.StartupMessage
	binary.BigEndian.PutUint32(body, pgproto3.ProtocolVersion30)
	if err := decode(&startup, body); err != nil {
		return nil, err
	}

	var extensions []string
	for name := range startup.Parameters {
		if strings.HasPrefix(name, "_pq_.") {
			extensions = append(extensions, name)
			delete(startup.Parameters, name)
		}
	}
	if minor > 0 || len(extensions) > 0 {
		w.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30, UnrecognizedOptions: extensions})
	}
	return startup.Parameters, nil
}

// startupOption matches -c name=value and --name=value in the parameter options. A backslash escapes a space.
var startupOption = regexp.MustCompile(`(?:-c\s*|--)([\w.-]+)=((?:\\.|[^\s\\])*)`)

func (c *session) applyStartupSettings(parameters map[string]string) error {
	given := map[string]string{}
	for _, match := range startupOption.FindAllStringSubmatch(parameters["options"], -1) {
		given[strings.ReplaceAll(match[1], "-", "_")] = strings.ReplaceAll(match[2], `\ `, " ")
	}
	if rest := startupOption.ReplaceAllString(parameters["options"], ""); strings.TrimSpace(rest) != "" {
		return sqlstate.New(sqlstate.SyntaxError, "invalid command-line argument for server process: %.100q", rest)
	}

	maps.Copy(given, parameters)
	for _, name := range []string{"user", "database", "options"} {
		delete(given, name)
	}
	c.settings = settings.For(c.user)
	for name, value := range given {
		if err := c.set(name, []string{value}, false); err != nil {
			return err
		}
	}

	c.settings = c.settings.AsInitial()
	c.transaction.before = c.settings
	return nil
}
