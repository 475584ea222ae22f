package duckdb

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/input/textfile"
	"github.com/korvet-io/korvet/internal/query/sqltext"
	"github.com/korvet-io/korvet/internal/query/viewexport"
)

const viewsPath = queryPath + "/views"

// listingWords are in every statement that lists DuckDB's views.
var listingWords = []string{"information_schema", "tables", ".tables", "duckdb_views", "duckdb_columns"}

// storedViews has the broker's views that a session may use. It is safe for concurrent use. A nil pointer stands for a
// broker that cannot have views. See docs/adr/sql-command.md.
type storedViews struct {
	session *Session
	script  sqltext.Script // the session's statements, if they can be read beforehand
	isKnown bool           // script has all that DuckDB runs

	mu          sync.Mutex
	definitions []viewexport.Definition
	compiled    map[string]bool // by the view's name
	zone        string          // for which those were compiled
	ranOnBroker map[string]bool // by the statement's text
}

// findViews loads the views that the statements may name. Queries of tables can do without them, so a failure is a warning.
func (s *Session) findViews(ctx context.Context) *storedViews {
	v := &storedViews{session: s, ranOnBroker: map[string]bool{}}
	v.script, v.isKnown = s.peekScript()

	err := v.load(ctx)
	if refusal, ok := errors.AsType[*Refusal](err); ok && lacksRoute(refusal.Status) {
		return nil
	}
	if err != nil {
		s.Warn("this run has no views, and materialized ones are only tables: " + err.Error())
	}
	return v
}

// lacksRoute reports whether a status comes from an older broker, one without its console, or a proxy for the catalog alone.
func lacksRoute(status int) bool {
	return status != http.StatusBadRequest && status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable
}

// peekScript returns the statements if they can be read before DuckDB gets them, and whether they run no others.
func (s *Session) peekScript() (_ sqltext.Script, isKnown bool) {
	texts := []string{s.Query}
	inputs := s.Files
	if s.Query == "" && len(inputs) == 0 {
		inputs = []io.Reader{s.In}
	}

	for _, input := range inputs {
		text, ok := peekFile(input)
		if !ok {
			return sqltext.Script{}, false
		}
		texts = append(texts, text)
	}
	script := sqltext.Read(strings.Join(texts, betweenFiles))
	return script, !script.RunsOthers()
}

// peekFile reads a short, regular file without moving its position.
func peekFile(input io.Reader) (_ string, ok bool) {
	file, isFile := input.(*os.File)
	if !isFile {
		return "", false
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return "", false
	}

	decoded, err := textfile.Decode(io.NewSectionReader(file, 0, info.Size()))
	if err != nil {
		return "", false
	}
	text, err := io.ReadAll(io.LimitReader(decoded, maxScriptBytes+1))
	return string(text), err == nil && len(text) <= maxScriptBytes
}

// load replaces the definitions. It first asks for the names, because a script's other words may be secrets.
func (v *storedViews) load(ctx context.Context) error {
	response, err := v.session.Catalog.exportViews(ctx, viewexport.Request{})
	if err != nil {
		return err
	}

	needsAll := !v.isKnown || v.script.MentionsAny(func(word string) bool { return slices.Contains(listingWords, word) })
	request := viewexport.Request{Wait: !needsAll}
	compiled := map[string]bool{}
	for _, view := range response.Readable {
		if !needsAll && !v.script.Mentions(view.Name) {
			continue
		}
		request.Names = append(request.Names, view.Name)
		compiled[view.Name] = view.IsCompiled
		if view.IsCompiled && request.TimeZone == "" {
			request.TimeZone = v.session.zoneName()
		}
	}

	if len(request.Names) > 0 {
		response, err = v.session.Catalog.exportViews(ctx, request)
		if err != nil {
			return err
		}
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	v.definitions = response.Definitions
	v.compiled = compiled
	v.zone = request.TimeZone
	return nil
}

func (c *Catalog) exportViews(ctx context.Context, request viewexport.Request) (*viewexport.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	body, _ := json.Marshal(request) // Texts always encode.
	var response viewexport.Response
	err := c.callAPI(ctx, http.MethodPost, viewsPath, body, &response)
	if _, isOtherPage := errors.AsType[*json.SyntaxError](err); isOtherPage { // as is a proxy's page for logging in
		err = &Refusal{Status: http.StatusNotFound}
	}
	return &response, err
}

// all returns the definitions, which the caller must not change.
func (v *storedViews) all() []viewexport.Definition {
	if v == nil {
		return nil
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	return v.definitions
}

// namedIn returns the definitions of the views that a script may use.
func (v *storedViews) namedIn(script sqltext.Script) []viewexport.Definition {
	all := v.all()
	if len(all) == 0 || script.RunsOthers() {
		return all
	}

	words := map[string]bool{}
	script.MentionsAny(func(word string) bool {
		words[word] = true
		return false
	})
	return slices.DeleteFunc(slices.Clone(all), func(d viewexport.Definition) bool { return !words[d.Name] })
}

// withDefinitions returns a text after the definitions of some views, for the checks that read a script's words.
func withDefinitions(definitions []viewexport.Definition, text string) sqltext.Script {
	var sql strings.Builder
	for _, d := range definitions {
		if d.Error == "" {
			fmt.Fprintf(&sql, "CREATE TEMP VIEW %s AS %s\n;\n", sqltext.Identifier(d.Name), d.SQL)
		}
	}
	return sqltext.Read(sql.String() + text)
}

// noteRanOnBroker records a statement that DuckDB has not got.
func (v *storedViews) noteRanOnBroker(statement string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.ranOnBroker[statement] = true
}

func (v *storedViews) hasRunOnBroker(statement string) bool {
	if v == nil {
		return false
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	return v.ranOnBroker[statement]
}
