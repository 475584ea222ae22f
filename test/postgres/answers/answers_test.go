package answers

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// Rome changes to summer time between the trips.
var zones = []string{"UTC", "Europe/Rome"}

func TestThePortAnswersLikePostgreSQL(t *testing.T) {
	ourURL := startKorvet(t)
	theirURL := startPostgreSQL(t)
	files, err := filepath.Glob("testdata/queries/*.sql")
	check(t, err)

	for _, zone := range zones {
		ours := connect(t, ourURL, zone)
		theirs := connect(t, theirURL, zone)
		for _, file := range files {
			for _, c := range readCases(t, file) {
				t.Run(filepath.Base(zone)+"/"+c.name, func(t *testing.T) { c.check(t, c.ask(t, ours), c.ask(t, theirs)) })
			}
		}
	}
}

func connect(t *testing.T, url, zone string) *pgconn.PgConn {
	conn, err := pgconn.Connect(t.Context(), url+"?sslmode=disable&TimeZone="+zone)
	check(t, err)
	t.Cleanup(func() { _ = conn.Conn().Close() })
	return conn
}

// answer has either columns or an error.
type answer struct {
	columns []column
	err     *pgconn.PgError
}

type column struct {
	name, typeName string
	text, binary   []string
}

func (a answer) sqlState() string {
	if a.err == nil {
		return ""
	}
	return a.err.Code
}

// ask runs the query once for each format of values.
func (c queryCase) ask(t *testing.T, conn *pgconn.PgConn) (a answer) {
	var results []*pgconn.Result
	for _, format := range []int16{pgtype.TextFormatCode, pgtype.BinaryFormatCode} {
		reader := conn.ExecParams(t.Context(), c.query, c.parameters, nil, nil, []int16{format})
		fields := slices.Clone(reader.FieldDescriptions())
		result := reader.Read()
		if errors.As(result.Err, &a.err) {
			return a
		}

		check(t, result.Err)
		result.FieldDescriptions = fields // An empty result would lack them.
		results = append(results, result)
	}

	for i, field := range results[0].FieldDescriptions {
		typeName := fmt.Sprint(field.DataTypeOID)
		if known, ok := pgtype.NewMap().TypeForOID(field.DataTypeOID); ok {
			typeName = known.Name
		}
		a.columns = append(a.columns, column{field.Name, typeName, cells(results[0], i, "%q"), cells(results[1], i, "%x")})
	}
	return a
}

func cells(result *pgconn.Result, column int, verb string) (texts []string) {
	for _, row := range result.Rows {
		text := "NULL"
		if row[column] != nil {
			text = fmt.Sprintf(verb, row[column])
		}
		texts = append(texts, text)
	}
	return texts
}

func (c queryCase) check(t *testing.T, ours, theirs answer) {
	if theirs.sqlState() != c.sqlState {
		t.Fatalf("PostgreSQL's error is %v, and the case expects %q", theirs.err, c.sqlState)
	}

	if found := compare(ours, theirs); !slices.Equal(found, c.differences) {
		t.Errorf("%s\nkorvet's error: %v\nthe differences are:\n%s\naccepted are:\n%s",
			c.query, ours.err, strings.Join(found, "\n"), strings.Join(c.differences, "\n"))
	}
}

// compare returns each difference with what both servers have sent, so that accepting it cannot hide another one.
func compare(ours, theirs answer) (differences []string) {
	differ := func(subject string, our, their any) {
		differences = append(differences, fmt.Sprintf("%s %v, not %v", subject, our, their))
	}
	if ours.sqlState() != theirs.sqlState() {
		differ("ends with", cmp.Or(ours.sqlState(), "rows"), cmp.Or(theirs.sqlState(), "rows"))
		return differences
	}
	if len(ours.columns) != len(theirs.columns) {
		differ("the number of columns is", len(ours.columns), len(theirs.columns))
		return differences
	}

	for i, their := range theirs.columns {
		our := ours.columns[i]
		if our.name != their.name {
			differ("a column is named", our.name, their.name)
		}
		if our.typeName != their.typeName {
			differ(their.name+" is", our.typeName, their.typeName)
		}

		switch {
		case !slices.Equal(our.text, their.text):
			differ(their.name+" has", our.text, their.text)
		case our.typeName == their.typeName && !slices.Equal(our.binary, their.binary):
			differ(their.name+" has the bytes", our.binary, their.binary)
		}
	}
	return differences
}
