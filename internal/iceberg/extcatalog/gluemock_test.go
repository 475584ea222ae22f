package extcatalog_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/glue/types"

	"github.com/korvet-io/korvet/internal/iceberg/extcatalog"
)

// maxGlueRequest stands for Glue's limit on the bytes of a request, which is not documented.
const maxGlueRequest = 512 << 10

// The patterns of Glue's API reference.
var (
	singleLine = regexp.MustCompile(`^[\x{20}-\x{D7FF}\x{E000}-\x{FFFD}\x{10000}-\x{10FFFF}\t]*$`)
	multiLine  = regexp.MustCompile(`^[\x{20}-\x{D7FF}\x{E000}-\x{FFFD}\x{10000}-\x{10FFFF}\r\n\t]*$`)
	anyText    = regexp.MustCompile(``)
)

// glueMock is a Glue catalog with one database. It enforces the documented limits of TableInput and Column.
type glueMock struct {
	settings extcatalog.Settings

	mu     sync.Mutex
	tables map[string]types.Table
}

type glueRequest struct {
	DatabaseName, Name, VersionID string
	TableInput                    types.Table
}

type glueError struct {
	Type    string `json:"__type"`
	Message string `json:"message"`
}

func startGlue(t *testing.T) *glueMock {
	g := &glueMock{tables: map[string]types.Table{}}
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)

	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	g.settings = extcatalog.Settings{Type: "glue", Properties: map[string]string{
		"glue.endpoint": server.URL, "glue.region": "us-east-1", "glue.access-key-id": "mock-id",
		"glue.secret-access-key": "mock-secret", "glue.max-retries": "1", "glue.retry-mode": "standard",
	}}
	return g
}

func (g *glueMock) table(name string) types.Table {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.tables[name]
}

func (g *glueMock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request glueRequest
	var response any
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxGlueRequest)).Decode(&request); err != nil {
		response = glueError{"InvalidInputException", err.Error()}
	} else {
		response = g.apply(strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AWSGlue."), request)
	}

	if _, failed := response.(glueError); failed {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(response) // The client reports an incomplete response.
}

func (g *glueMock) apply(action string, r glueRequest) any {
	g.mu.Lock()
	defer g.mu.Unlock()

	switch action {
	case "CreateDatabase":
	case "GetTable":
		stored, ok := g.tables[r.Name]
		if !ok {
			return glueError{"EntityNotFoundException", r.Name}
		}
		return map[string]any{"Table": stored}
	case "CreateTable", "UpdateTable":
		if err := validateTable(r.TableInput); err != nil {
			return glueError{"ValidationException", err.Error()}
		}
		version, _ := strconv.Atoi(r.VersionID) // A new table has none.
		r.TableInput.VersionId = new(strconv.Itoa(version + 1))
		r.TableInput.DatabaseName = &r.DatabaseName
		g.tables[*r.TableInput.Name] = r.TableInput
	case "DeleteTable":
		delete(g.tables, r.Name)
	default:
		return glueError{"UnknownOperationException", action}
	}
	return struct{}{}
}

func validateTable(t types.Table) error {
	problems := []error{
		validate("table name", t.Name, 1, 255, singleLine),
		validate("description", t.Description, 0, 2048, multiLine),
		validate("location", t.StorageDescriptor.Location, 0, 2056, multiLine),
		validateParameters(t.Parameters),
	}
	for _, c := range t.StorageDescriptor.Columns {
		problems = append(problems,
			validate("column name", c.Name, 1, 255, singleLine),
			validate("column type", c.Type, 0, 131_072, singleLine),
			validate("column comment", c.Comment, 0, 255, singleLine),
			validateParameters(c.Parameters))
	}
	return errors.Join(problems...)
}

func validateParameters(parameters map[string]string) error {
	var problems []error
	for name, value := range parameters {
		problems = append(problems,
			validate("parameter name", &name, 1, 255, singleLine),
			validate("parameter value", &value, 0, 512_000, anyText))
	}
	return errors.Join(problems...)
}

// validate counts bytes, as Glue's developer guide does. That is stricter than the characters of its API reference.
func validate(what string, text *string, minBytes, maxBytes int, pattern *regexp.Regexp) error {
	switch {
	case text == nil:
		return nil
	case len(*text) < minBytes || len(*text) > maxBytes:
		return fmt.Errorf("the %s has %d bytes, and must have %d to %d", what, len(*text), minBytes, maxBytes)
	case !pattern.MatchString(*text):
		return fmt.Errorf("the %s %.50q does not match %s", what, *text, pattern)
	}
	return nil
}
