package duckdb

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/korvet-io/korvet/internal/input/textfile"
	"github.com/korvet-io/korvet/internal/query/result"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	queryPath = "/api/v1/sql"
	// maxResultBytes is above the largest korvet.sql.max-bytes.
	maxResultBytes = 2 << 30
	// terminalRows bounds a table that a person reads.
	terminalRows = 1000
)

var errCutOff = errors.New("the result is incomplete: for all of it, run `korvet duckdb install` and repeat the query")

// CheckQueryAPI returns why the broker would run no query of this user, or nil.
func (c *Catalog) CheckQueryAPI(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	var status struct{ Reason string }
	err := c.callAPI(ctx, http.MethodGet, queryPath, nil, &status)
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Status == http.StatusNotFound {
		return errors.New("its console is off")
	}
	if status.Reason != "" {
		return errors.New(status.Reason)
	}
	return err
}

func (c *Catalog) callAPI(ctx context.Context, method, path string, body []byte, answer any) error {
	request, err := http.NewRequestWithContext(ctx, method, c.root().String()+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := c.RoundTrip(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()

	decoder := json.NewDecoder(io.LimitReader(response.Body, maxResultBytes))
	if response.StatusCode != http.StatusOK {
		var refusal errorBody
		_ = decoder.Decode(&refusal) // A proxy's response has no message.
		if at := refusal.Error.Position; at != nil {
			refusal.Error.Message += fmt.Sprintf("\nat line %d, column %d of the statement", at.Line, at.Column)
		}
		return &Refusal{Status: response.StatusCode, Message: refusal.Error.Message}
	}
	if err := decoder.Decode(answer); err != nil {
		return fmt.Errorf("read the broker's response: %w", err)
	}
	return nil
}

// RunOnBroker sends each statement to the broker's query API, until one fails. It needs no DuckDB, and cannot prompt.
func (s *Session) RunOnBroker(ctx context.Context) error {
	script, err := s.readScript()
	if err != nil {
		return fmt.Errorf("read statements: %w", err)
	}

	if s.Format == CSV || s.Format == JSON {
		s.Warn("this machine has no DuckDB, so the broker runs the query: nulls, times, bytes and nested values are " +
			"written as in its query API")
	}

	if err := s.queryBrokerInOrder(ctx, script.Statements()); err != nil {
		return err
	}
	s.noteBrokersZone(ctx, script)
	return nil
}

func (s *Session) queryBrokerInOrder(ctx context.Context, statements []string) error {
	for i, query := range statements {
		err := s.queryBroker(ctx, query)
		if err != nil && len(statements) > 1 {
			return fmt.Errorf("statement %d: %w", i+1, err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// query sends a request to the query API.
func (c *Catalog) query(ctx context.Context, request map[string]any) (*result.Table, error) {
	body, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}

	var table result.Table
	err = c.callAPI(ctx, http.MethodPost, queryPath, body, &table)
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Message != "" {
		return nil, errors.New(refusal.Message)
	} else if err != nil {
		return nil, fmt.Errorf("run the query on the broker: %w", err)
	}
	return &table, nil
}

func (s *Session) queryBroker(ctx context.Context, query string) error {
	request := map[string]any{"query": query}
	forPerson := s.Format == "" && s.OutIsTerminal
	if forPerson {
		request["max_rows"] = terminalRows
	}
	table, err := s.Catalog.query(ctx, request)
	if err != nil {
		return err
	}

	if err := s.printResult(table); err != nil {
		return fmt.Errorf("print result: %w", err)
	}
	for _, warning := range table.Warnings {
		s.Warn(warning)
	}
	if table.Truncated && !forPerson {
		return errCutOff
	}
	return nil
}

// readScript returns the query, or all that the files or standard input hold.
func (s *Session) readScript() (sqltext.Script, error) {
	if s.Query != "" {
		return sqltext.Read(s.Query), nil
	}
	inputs := s.Files
	if len(inputs) == 0 {
		inputs = []io.Reader{s.In}
	}

	var texts []string
	for _, input := range inputs {
		decoded, err := textfile.Decode(input)
		if err != nil {
			return sqltext.Script{}, err
		}
		text, err := io.ReadAll(io.LimitReader(decoded, maxScriptBytes+1))
		if err != nil {
			return sqltext.Script{}, err
		}
		if len(text) > maxScriptBytes {
			return sqltext.Script{}, fmt.Errorf("a script for the broker may have at most %d MiB", maxScriptBytes>>20)
		}
		texts = append(texts, string(text))
	}
	return sqltext.Read(strings.Join(texts, betweenFiles)), nil
}
