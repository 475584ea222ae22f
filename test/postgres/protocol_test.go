package postgres

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/test/harness"
	"github.com/korvet-io/korvet/test/harness/postgres"
)

// pair is a connection to korvet and one to PostgreSQL.
type pair struct{ ours, theirs client }

func connectBoth(t *testing.T, p *harness.Production) pair {
	return pair{connect(t, urlOf(t, p.Brokers[0])), connect(t, postgres.Start(t, harness.PostgreSQL(t)).URL())}
}

// transcript sends messages, and returns the responses up to the next prompt, or only the code of their error.
func (c client) transcript(messages ...pgproto3.FrontendMessage) string {
	frontend := c.PgConn().Frontend()
	for _, m := range messages {
		frontend.Send(m)
	}
	check(c.t, frontend.Flush())

	var lines strings.Builder
	var failure string
	for {
		response, err := frontend.Receive()
		check(c.t, err)
		switch r := response.(type) {
		case *pgproto3.ReadyForQuery:
			return cmp.Or(failure, lines.String())
		case *pgproto3.ErrorResponse:
			failure = r.Code
		case *pgproto3.RowDescription:
			for _, field := range r.Fields {
				fmt.Fprintf(&lines, "column %q\n", field.Name)
			}
		case *pgproto3.CopyData:
			fmt.Fprintf(&lines, "data %q\n", r.Data)
		case *pgproto3.DataRow:
			for _, value := range r.Values {
				fmt.Fprintf(&lines, "%q ", value)
			}
		default:
			fmt.Fprintf(&lines, "%#v\n", r)
		}
	}
}

// compare shows the transcripts from shortly before their first difference.
func (p pair) compare(messages ...pgproto3.FrontendMessage) {
	t := p.ours.t
	t.Helper()
	got, want := p.ours.transcript(messages...), p.theirs.transcript(messages...)
	if got == want {
		return
	}

	same := 0
	for same < min(len(got), len(want)) && got[same] == want[same] {
		same++
	}
	start := max(same-60, 0)
	t.Errorf("%.400q:\ngot  %.200s\nwant %.200s", fmt.Sprint(messages[0]), got[start:], want[start:])
}

func (p pair) compareSimple(script string) {
	p.ours.t.Helper()
	p.compare(&pgproto3.Query{String: script})
}

// compareExtended uses one format for the parameters and the result.
func (p pair) compareExtended(query string, format int16, oids []uint32, parameters ...[]byte) {
	p.ours.t.Helper()
	p.compare(&pgproto3.Parse{Query: query, ParameterOIDs: oids},
		&pgproto3.Bind{Parameters: parameters, ParameterFormatCodes: []int16{format}, ResultFormatCodes: []int16{format}},
		&pgproto3.Describe{ObjectType: 'P'}, &pgproto3.Execute{}, &pgproto3.Sync{})
}

const (
	awkwardTexts = `SELECT * FROM (VALUES (1, ''), (2, NULL), (3, 'a,b|c'), (4, 'say "é" or ''no'''), (5, '\.'), (6, '\N'), (7, 'nil'),
		(8, ' ' || chr(8) || chr(9) || chr(10) || chr(11) || chr(12) || chr(13) || chr(1))) t(n, "a ""b"",é") ORDER BY n`
	manyTypes = `SELECT true AS a, 1::int2 AS b, -5000000000 AS c, 1.5::float8 AS d, 12.50::numeric(6, 2) AS e, '\x00ff'::bytea AS f,
		DATE '2024-02-29' AS g, TIMESTAMPTZ '2024-02-29 12:00:00.5+00' AS h, INTERVAL '1 day 02:00' AS i, ARRAY['a b', NULL, 'é'] AS j`
)

func TestCopyWritesWhatPostgreSQLWrites(t *testing.T) {
	production := start(t)
	createTable(t, kafka(t, production), "trips", `{"city":"Rome","km":2.5}`)
	p := connectBoth(t, production)
	p.theirs.transcript(&pgproto3.Query{String: "SET TIME ZONE 'UTC'; CREATE TABLE trips AS SELECT 'Rome' AS city, 2.5::float8 AS km"})

	for _, options := range []string{
		"", "(FORMAT csv)", `(FORMAT "binary")`, "(HEADER)", "(FORMAT csv, HEADER 1, FORCE_QUOTE *)", "(HEADER off, NULL 'nil', DELIMITER '|')",
		`(FORMAT csv, QUOTE '''', ESCAPE '\', NULL 'nil', DELIMITER E'\t')`, "(ENCODING 'latin1', HEADER, NULL 'é')", `(DELIMITER E'\x01')`,
		"(FORMAT binary, ENCODING 'latin1')", "(ENCODING 'win1251')", "WITH CSV HEADER", "BINARY",
		"WITH DELIMITER AS ';' NULL AS '-' CSV QUOTE AS '|' FORCE QUOTE n",
	} {
		for _, query := range []string{awkwardTexts, manyTypes, `SELECT '\.' AS n`, "SELECT 1 AS n WHERE false"} {
			p.compareSimple("COPY (" + query + ") TO STDOUT " + options)
		}
		p.compareExtended("COPY public.trips (km, city) TO STDOUT "+options, pgtype.TextFormatCode, nil)
	}
	p.compare(&pgproto3.Parse{Query: "COPY (SELECT 1 UNION ALL SELECT 1) TO STDOUT"}, &pgproto3.Describe{ObjectType: 'S'},
		&pgproto3.Bind{}, &pgproto3.Execute{MaxRows: 1}, &pgproto3.Sync{})
	p.compareSimple("COPY (SELECT i::int8, i::text FROM generate_series(1, 100000) t(i)) TO STDOUT BINARY; SELECT 1 AS after")

	for _, mistake := range []string{
		"(FORMAT xml)", "(FORMAT)", "(colour 'red')", "(HEADER, HEADER)", "(HEADER match)", "(HEADER 2)", "(ENCODING 'none')", "(FORMAT csv",
		"(FORMAT binary, NULL '')", "(FORMAT binary, HEADER)", "(DELIMITER 'é')", "(DELIMITER '')", "(DELIMITER 'a')", `(NULL E'\n')`,
		"(QUOTE '|')", "(ESCAPE '|')", "(FORCE_QUOTE *)", "CSV QUOTE ','", "CSV QUOTE ''", "CSV ESCAPE 'ab'", "CSV NULL ','", `CSV NULL '"'`,
		"CSV FORCE QUOTE km, km", "CSV FORCE NOT NULL km", "(FORMAT csv, FORCE_QUOTE km)", "WHERE km > 1",
	} {
		p.compareSimple("COPY trips TO STDOUT " + mistake)
	}
	for _, source := range []string{
		"nowhere", "trips (nope)", "trips (km, km)", "(SELECT $1)", "()", "(SELECT 1 / (km - km) FROM trips)", "(SELECT FROM WHERE)",
	} {
		p.compareSimple("COPY " + source + " TO STDOUT")
	}

	if all := p.ours.transcript(&pgproto3.Query{String: "COPY trips TO STDOUT CSV HEADER"}); !strings.Contains(all, "Rome,2.5") {
		t.Errorf("all columns: %s", all)
	}
	p.ours.expect("25006", "COPY trips FROM STDIN")
	p.ours.expect("0A000", "COPY trips TO 'trips.csv'")
	p.ours.expect("0A000", "COPY trips TO PROGRAM 'true'")
}

func TestTextIsConvertedLikePostgreSQLs(t *testing.T) {
	p := connectBoth(t, start(t))

	for _, encoding := range charset.Names() {
		p.compareSimple("SET client_encoding = " + encoding)
		if !charset.Find(encoding).Converts() {
			p.compareSimple("SELECT 'é' AS same")
			continue
		}

		var defined []byte
		for b := 0x80; b <= 0xff; b++ {
			if _, err := charset.Find(encoding).Decode(nil, []byte{byte(b)}); err == nil {
				defined = append(defined, byte(b))
			} else {
				p.compareSimple("SELECT '" + string([]byte{byte(b)}) + "'")
			}
		}
		p.compareSimple("SELECT '" + string(defined) + "' AS same, md5('" + string(defined) + "') AS in_utf8")
	}

	p.compareSimple("SET client_encoding = WIN1252")
	p.compareSimple("SELECT chr(1046) AS cyrillic")
	p.compareSimple("COPY (SELECT '\x80' AS \"\xe9\") TO STDOUT (HEADER, ENCODING 'utf8')")
	p.compareSimple("COPY (SELECT '\x80', ARRAY['\xe9', NULL, '\x80']) TO STDOUT BINARY")

	const query = "SELECT $1 AS \"\xe9\", md5($1) AS a, $2 AS b, md5(array_to_string($2, '')) AS c, $3 AS d"
	oids := []uint32{pgtype.TextOID, pgtype.TextArrayOID, pgtype.ByteaOID}
	array, err := binary.Append(nil, binary.BigEndian, []uint32{1, 0, pgtype.TextOID, 1, 1, 2})
	check(t, err)
	p.compareExtended(query, pgtype.TextFormatCode, oids, []byte("\x80"), []byte("{\xe9}"), []byte(`\x81`))
	p.compareExtended(query, pgtype.BinaryFormatCode, oids, []byte("\x80"), append(array, "\xe9\x80"...), []byte("\x81"))
}

func TestIntervalsArePrintedInEachStyle(t *testing.T) {
	p := connectBoth(t, start(t))
	values := []string{"ARRAY[INTERVAL '1 day', NULL] AS list"}
	for _, months := range []int{0, 1, -12, 14, -14} {
		for _, days := range []int{0, 1, -1, 30} {
			for _, seconds := range []string{"0", "1", "-1", "-0.5", "60", "10", "93784.00005", "-93784.5"} {
				// These are added, since the style sql_standard would apply a first sign to all fields.
				const sum = "INTERVAL '%d months' + INTERVAL '%d days' + INTERVAL '%s seconds' AS i%d"
				values = append(values, fmt.Sprintf(sum, months, days, seconds, len(values)))
			}
		}
	}

	for _, style := range []string{"iso_8601", "postgres_verbose", "sql_standard", "postgres"} {
		p.compareSimple("SET intervalstyle = " + style)
		p.compareSimple("SELECT " + strings.Join(values, ", "))
	}
}
