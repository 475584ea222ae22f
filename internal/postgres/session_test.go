package postgres

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/korvet-io/korvet/internal/postgres/catalog"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/security"
)

// These tests have no DuckDB, so every query fails with 58000. test/postgres runs real ones.

const testMemoryBytes = 4 << 20

type failOnLog struct{ t testing.TB }

func (f failOnLog) Write(line []byte) (int, error) {
	f.t.Errorf("%s", line)
	return len(line), nil
}

func newServer(t testing.TB) *Server {
	queries := engine.New(engine.Settings{
		Limits:   engine.Limits{TimeoutMs: 60_000, MaxRows: 10, MaxBytes: 1 << 16, MemoryBytes: 1 << 28, Concurrent: 1},
		Taken:    func() int64 { return 0 },
		Throttle: func(security.Caller, time.Duration, int) time.Duration { return 0 },
		Observe:  func(string, time.Duration) {}, DuckDBDir: "/nowhere", Log: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(queries.Close)

	return New(Options{
		Database: "korvet", Engine: queries, Tables: noTables, MaxConnections: 10, MemoryBytes: testMemoryBytes,
		IsReady: func() bool { return true }, Refuse: func(context.Context) error { return nil },
		ExplainMissing: func(context.Context, string) string { return "" },
		Log:            slog.New(slog.NewTextHandler(failOnLog{t}, nil)),
	})
}

var noTables = catalog.Source{
	TableNames: func(context.Context) ([]string, error) { return nil, nil },
	LoadTable: func(_ context.Context, name string, _ bool) (*engine.Table, error) {
		return nil, &engine.Error{Kind: engine.Invalid, MissingTable: name}
	},
}

// dial returns the client's end of a connection, and a channel that is closed when the server has ended it.
func dial(t testing.TB, s *Server) (net.Conn, <-chan struct{}) {
	client, server := net.Pipe()
	ended := make(chan struct{})
	_ = s.starting.Acquire(context.Background(), 1)
	go func() {
		defer close(ended)
		s.serveConnection(context.Background(), server)
	}()
	t.Cleanup(func() {
		_ = client.Close()
		<-ended
	})
	return client, ended
}

type client struct {
	t *testing.T
	net.Conn
	frontend *pgproto3.Frontend
}

func newClient(t *testing.T, s *Server) client {
	conn, _ := dial(t, s)
	return client{t, conn, pgproto3.NewFrontend(conn, conn)}
}

func startup(parameters ...string) *pgproto3.StartupMessage {
	m := &pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "ann"}}
	for i := 0; i < len(parameters); i += 2 {
		m.Parameters[parameters[i]] = parameters[i+1]
	}
	return m
}

func connect(t *testing.T, s *Server, parameters ...string) client {
	c := newClient(t, s)
	c.exchange(startup(parameters...))
	return c
}

func encode(messages ...pgproto3.FrontendMessage) (encoded []byte) {
	for _, m := range messages {
		encoded, _ = m.Encode(encoded)
	}
	return encoded
}

func (c client) exchange(messages ...pgproto3.FrontendMessage) string {
	return c.exchangeBytes(encode(messages...))
}

// exchangeBytes returns the responses in short, up to the next prompt or the connection's end.
func (c client) exchangeBytes(request []byte) string {
	go func() { _, _ = c.Write(request) }()

	var responses []string
	for {
		response, err := c.frontend.Receive()
		if err != nil {
			return strings.Join(append(responses, "closed"), ", ")
		}

		text := strings.TrimPrefix(fmt.Sprintf("%T", response), "*pgproto3.")
		switch r := response.(type) {
		case *pgproto3.ReadyForQuery:
			return strings.Join(append(responses, string(r.TxStatus)), ", ")
		case *pgproto3.CommandComplete:
			text = string(r.CommandTag)
		case *pgproto3.DataRow:
			text = string(r.Values[0])
		case *pgproto3.ErrorResponse:
			text = r.Code
		case *pgproto3.NoticeResponse:
			text = "warning " + r.Code
		case *pgproto3.ParameterStatus:
			text = r.Name + "=" + r.Value
		}
		responses = append(responses, text)
	}
}

func (c client) expect(want string, messages ...pgproto3.FrontendMessage) {
	c.t.Helper()
	if got := c.exchange(messages...); got != want {
		c.t.Errorf("%.200s:\ngot  %s\nwant %s", fmt.Sprintf("%+v", messages[0]), got, want)
	}
}

func (c client) run(script, want string) {
	c.t.Helper()
	c.expect(want, &pgproto3.Query{String: script})
}

func TestTransactionsUndoSettings(t *testing.T) {
	c := connect(t, newServer(t), "options", `-c TimeZone=Europe/Rome --application-name=a\ b`)
	c.run("SHOW application_name; SHOW TIME ZONE", "RowDescription, a b, SHOW, RowDescription, Europe/Rome, SHOW, I")
	c.run("BEGIN; SET TIME ZONE 'utc'", "BEGIN, SET, TimeZone=UTC, T")
	c.run("SAVEPOINT a; SET LOCAL timezone = 'Asia/Tokyo'; SET nope = 1", "SAVEPOINT, SET, 42704, TimeZone=Asia/Tokyo, E")
	c.run("SHOW timezone", "25P02, E")
	c.run("ROLLBACK TO b", "3B001, E")
	c.run("ROLLBACK TO a; RELEASE a", "ROLLBACK, RELEASE, TimeZone=UTC, T")
	c.run("SET LOCAL timezone TO -3; COMMIT", "SET, COMMIT, I")
	c.run("RESET ALL", "RESET, TimeZone=Europe/Rome, I")

	c.run("SET application_name = x; UPDATE trips SET km = 0; SET application_name = y", "SET, 25006, I")
	c.run("BEGIN; SET application_name = x; SELECT 1", "BEGIN, SET, 58000, application_name=x, E")
	c.run("COMMIT", "ROLLBACK, application_name=a b, I")
	c.run("SAVEPOINT a", "25P01, I")
	c.run("COMMIT", "warning 25P01, COMMIT, I")
	c.run(" ; -- nothing", "EmptyQueryResponse, I")
}

func TestWhatHasNoEffectIsRefusedOrWarnedOf(t *testing.T) {
	c := connect(t, newServer(t))
	for script, want := range map[string]string{
		"BEGIN ISOLATION LEVEL SERIALIZABLE, READ WRITE; END":                         "warning 01000, BEGIN, COMMIT, I",
		"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL READ UNCOMMITTED": "SET, I",
		"SET search_path = sales, public":                                             "warning 01000, SET, I",
		"SET extra_float_digits = 0":                                                  "warning 01000, SET, I",
		"SET client_encoding = 'SJIS'":                                                "22023, I",
		"SET DateStyle = 'German'":                                                    "22023, I",
		"SET TIME ZONE 'Mars/Olympus'":                                                "22023, I",
		"SET TIME ZONE '../../etc/passwd'":                                            "22023, I",
		"SET statement_timeout = 'soon'":                                              "22023, I",
		"SET server_version = '9'":                                                    "55P02, I",
		"SET SESSION AUTHORIZATION admin":                                             "55P02, I",
		"SET ROLE admin":                                                              "0A000, I",
		"LISTEN trips":                                                                "0A000, I",
		"COPY trips FROM STDIN":                                                       "25006, I",
		"DECLARE c CURSOR FOR SELECT 1":                                               "25P01, I",
		"SELECT $1":                                                                   "42P02, I",
		"SELECT '\xff'":                                                               "22021, I",
		"SET x":                                                                       "42601, I",
	} {
		c.run(script, want)
	}
}

func TestAnErrorSkipsTheMessagesUpToSync(t *testing.T) {
	c := connect(t, newServer(t))
	show := &pgproto3.Parse{Name: "show", Query: "SHOW jit"}
	bind := &pgproto3.Bind{PreparedStatement: "show"}
	sync := &pgproto3.Sync{}
	c.expect("ParseComplete, BindComplete, RowDescription, off, SHOW, I", show, bind, &pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{}, sync)
	c.expect("42P05, I", show, bind, &pgproto3.Execute{}, sync)
	c.expect("34000, I", &pgproto3.Execute{}, sync)
	c.expect("08P01, I", &pgproto3.Bind{PreparedStatement: "show", Parameters: [][]byte{nil}}, sync)
	c.expect("42601, I", &pgproto3.Parse{Query: "BEGIN; COMMIT"}, sync)
	c.expect("ParseComplete, ParameterDescription, NoData, I", &pgproto3.Parse{Query: "BEGIN"}, &pgproto3.Describe{ObjectType: 'S'}, sync)
	c.run("DEALLOCATE show", "DEALLOCATE, I")
	c.expect("26000, I", bind, sync)
}

func TestAConnectionWithoutMemoryCanFreeIt(t *testing.T) {
	s := newServer(t)
	c := connect(t, s)
	text := "SELECT '" + strings.Repeat("x", 1000) + "'"
	prepared := 0
	for c.exchange(&pgproto3.Parse{Name: fmt.Sprint(prepared), Query: text}, &pgproto3.Sync{}) == "ParseComplete, I" {
		prepared++
	}
	if prepared < 1000 || prepared*len(text) > testMemoryBytes/2 {
		t.Errorf("%d statements were prepared", prepared)
	}

	c.expect("53200, I", &pgproto3.Parse{Query: text}, &pgproto3.Sync{})
	connect(t, s).expect("ParseComplete, I", &pgproto3.Parse{Query: text}, &pgproto3.Sync{})
	c.run("DEALLOCATE ALL", "DEALLOCATE ALL, I")
	c.expect("ParseComplete, I", &pgproto3.Parse{Query: text}, &pgproto3.Sync{})

	c.expect("54000, I", &pgproto3.Bind{Parameters: [][]byte{make([]byte, 2*maxMessageBytes)}}, &pgproto3.Sync{})
	c.run("SELECT "+strings.Repeat("(", 1000), "54001, I")
	c.run("SELECT "+strings.Repeat(" ", engine.MaxQueryBytes), "54000, I")
}

func TestStartup(t *testing.T) {
	s := newServer(t)
	newer := startup("_pq_.unknown", "1")
	newer.ProtocolVersion = 3<<16 + 9999
	for name, tc := range map[string]struct {
		request []byte
		want    string
	}{
		"a newer protocol":       {encode(newer), "NegotiateProtocolVersion, AuthenticationOk"},
		"the user's database":    {encode(startup("database", "ann")), "AuthenticationOk"},
		"another database":       {encode(startup("database", "shop")), "3D000, closed"},
		"no user":                {encode(startup("user", "")), "28000, closed"},
		"an unknown setting":     {encode(startup("replication", "database")), "AuthenticationOk, 42704, closed"},
		"HTTP":                   {[]byte("GET / HTTP/1.1\r\n\r\n"), "08P01, closed"},
		"a large first message":  {binary.BigEndian.AppendUint32(nil, maxLoginBytes+5), "08P01, closed"},
		"a wrong cancel request": {encode(&pgproto3.CancelRequest{ProcessID: 1, SecretKey: make([]byte, 4)}), "closed"},
	} {
		if got := newClient(t, s).exchangeBytes(tc.request); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestALoginIsSmallAndShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.opt.Logins = &Logins{OnLogin: func(security.Attempt) {}}
		large := binary.BigEndian.AppendUint32([]byte{'p'}, maxLoginBytes+5)
		if got := newClient(t, s).exchangeBytes(append(encode(startup()), large...)); got != "AuthenticationSASL, 28P01, closed" {
			t.Errorf("a large response: %s", got)
		}

		if got := newClient(t, s).exchange(startup()); got != "AuthenticationSASL, closed" {
			t.Errorf("no response: %s", got)
		}
		time.Sleep(farewellTimeout)
	})
}

// FuzzConnection checks that no input makes a connection panic or hang, or keep memory after its end.
func FuzzConnection(f *testing.F) {
	f.Add(encode(&pgproto3.SSLRequest{}, startup("options", "-c jit=on")), false)
	f.Add(encode(&pgproto3.Query{String: "BEGIN; SAVEPOINT a; SET LOCAL TIME ZONE 2; DECLARE c CURSOR FOR SELECT 1; FETCH 2 c"}), true)
	f.Add(encode(
		&pgproto3.Parse{Name: "s", Query: "SELECT $1 FROM pg_class", ParameterOIDs: []uint32{23}}, &pgproto3.Flush{},
		&pgproto3.Bind{DestinationPortal: "p", PreparedStatement: "s", Parameters: [][]byte{{1}}, ResultFormatCodes: []int16{1}},
		&pgproto3.Describe{ObjectType: 'P', Name: "p"}, &pgproto3.Execute{Portal: "p", MaxRows: 1}, &pgproto3.Sync{},
		&pgproto3.Parse{Query: "FETCH p"}, &pgproto3.Describe{ObjectType: 'S'}, &pgproto3.Close{ObjectType: 'S', Name: "s"},
	), true)

	f.Fuzz(func(t *testing.T, input []byte, isLoggedIn bool) {
		if isLoggedIn {
			input = append(encode(startup()), input...)
		}
		s := newServer(t)
		conn, ended := dial(t, s)
		go func() { _, _ = io.Copy(io.Discard, conn) }()

		// A pipe has no buffer. So the server has handled the input when it has read enough Sync messages after it.
		_, _ = conn.Write(append(input, bytes.Repeat(encode(&pgproto3.Sync{}), idleBytes/4)...))
		_ = conn.Close()
		<-ended
		if s.Connections() > 0 || !s.memory.TryAcquire(testMemoryBytes) {
			t.Error("the connection has left something behind")
		}
	})
}
