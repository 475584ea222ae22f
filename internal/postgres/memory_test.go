package postgres

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

func liveHeap() int {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// Each case keeps adding items that refer to more memory than they seem to have.
func TestAConnectionKeepsNoMoreThanItsMemory(t *testing.T) {
	longName := strings.Repeat("n", 256<<10)
	comment := "/*" + strings.Repeat("x", 16<<10) + "*/"
	value := "'" + strings.Repeat("v", 1000) + "'"
	withClosedStatement := func(parse pgproto3.Parse, bind pgproto3.Bind) func(string) []pgproto3.FrontendMessage {
		return func(name string) []pgproto3.FrontendMessage {
			bind.DestinationPortal = name
			return []pgproto3.FrontendMessage{&parse, &bind, &pgproto3.Close{ObjectType: 'S', Name: parse.Name}, &pgproto3.Sync{}}
		}
	}

	for name, add := range map[string]func(name string) []pgproto3.FrontendMessage{
		"the rest of a message": withClosedStatement(
			pgproto3.Parse{Name: longName, Query: "SELECT $1"},
			pgproto3.Bind{PreparedStatement: longName, Parameters: [][]byte{{'7'}}}),
		"a comment":          withClosedStatement(pgproto3.Parse{Query: comment + "SELECT 1"}, pgproto3.Bind{}),
		"a setting's values": withClosedStatement(pgproto3.Parse{Query: "SET a = 1" + strings.Repeat(",1", 4000)}, pgproto3.Bind{}),
		"savepoints": func(name string) []pgproto3.FrontendMessage {
			const set = "SET application_name = %[1]s; SET LOCAL application_name = %[1]s; SAVEPOINT %[2]s"
			return []pgproto3.FrontendMessage{&pgproto3.Query{String: fmt.Sprintf(set, value, name)}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := connect(t, newServer(t))
			c.run("BEGIN", "BEGIN, T")
			before := liveHeap()

			for i := range 400 {
				response := c.exchange(add(fmt.Sprint("item", i))...)
				if strings.Contains(response, "53200") {
					break
				}
				if !strings.HasSuffix(response, ", T") {
					t.Fatalf("got %s", response)
				}
			}
			if kept := liveHeap() - before; kept > testMemoryBytes {
				t.Errorf("the connection keeps %d bytes", kept)
			}
		})
	}
}

func TestAPortalCountsItsColumns(t *testing.T) {
	c := newSession(newServer(t), nil, nil, "ann")
	p := &portal{statement: &statement{}}
	if err := c.addPortal("p", p); err != nil {
		t.Fatal(err)
	}

	p.columns = make([]column, testMemoryBytes/columnBytes)
	if err := c.recount(p); err == nil || p.columns != nil {
		t.Errorf("the portal keeps %d columns, with the error %v", len(p.columns), err)
	}
	c.closePortal("p")
	if c.memory.bytes != 0 {
		t.Errorf("%d bytes are still counted", c.memory.bytes)
	}
}
