package console

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/korvet-io/korvet/internal/web/console/ingest"
)

var update = flag.Bool("update", false, "rewrite openapi.yaml")

type object = map[string]any

// schemas collects the named types of a document.
type schemas map[string]object

func (s schemas) of(t reflect.Type) object {
	if t == reflect.TypeFor[json.RawMessage]() { // a row of a query's result
		return object{"type": "array", "items": object{}}
	}

	if t == reflect.TypeFor[sqlParams]() {
		return object{"oneOf": []object{{"type": "array", "items": object{}}, {"type": "object"}}}
	}

	switch t.Kind() {
	case reflect.Pointer:
		schema := s.of(t.Elem())
		if t.Elem().Kind() != reflect.Struct {
			schema["nullable"] = true
		}
		return schema
	case reflect.Slice:
		return object{"type": "array", "items": s.of(t.Elem())}
	case reflect.Map:
		return object{"type": "object", "nullable": true, "additionalProperties": s.of(t.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Uint8, reflect.Int, reflect.Int16, reflect.Int32:
		return object{"type": "integer"}
	case reflect.Int64:
		return object{"type": "integer", "format": "int64"}
	}
	properties := object{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && !f.Anonymous && name != "-" {
			schema := s.of(f.Type)
			if doc := f.Tag.Get("doc"); doc != "" {
				if schema["$ref"] != nil {
					schema = object{"allOf": []object{schema}}
				}
				schema["description"] = doc
			}
			properties[name] = schema
		}
	}
	var name string
	for part := range strings.SplitSeq(strings.TrimPrefix(t.String(), "console."), ".") {
		name += strings.ToUpper(part[:1]) + part[1:]
	}
	s[name] = object{"type": "object", "properties": properties}
	return object{"$ref": "#/components/schemas/" + name}
}

func (s schemas) content(description, media string, t reflect.Type) object {
	return object{"description": description, "content": object{"application/" + media: object{"schema": s.of(t)}}}
}

func (s schemas) operation(r route) object {
	var params []object
	for _, name := range regexp.MustCompile(`{(\w+)}`).FindAllStringSubmatch(r.path, -1) {
		params = append(params,
			object{"name": name[1], "in": "path", "required": true, "schema": object{"type": "string"}})
	}
	for _, p := range r.params {
		params = append(params,
			object{"name": p.name, "in": "query", "description": p.doc, "schema": object{"type": p.kind}})
	}
	result := s.content("The result.", "json", r.result)
	switch r.media {
	case mediaLines:
		result = s.content("One object on each line.", "x-ndjson", r.result)
	case mediaResult:
		result["content"].(object)[r.media] = object{"schema": object{"type": "string"}}
		result["content"].(object)[mediaParquet] = object{"schema": object{"type": "string", "format": "binary"}}
		result["headers"] = object{
			"Korvet-Truncated": object{"description": "With CSV: whether it is cut off.", "schema": object{"type": "boolean"}},
			"Korvet-Warning":   object{"description": "With CSV and Parquet: one for each warning.", "schema": object{"type": "string"}},
		}
	case mediaBytes:
		result["content"] = object{r.media: object{"schema": object{"type": "string", "format": "binary"}}}
	}
	op := object{
		"operationId": r.id, "summary": r.summary, "parameters": params,
		"responses": object{"200": result, "default": object{"$ref": "#/components/responses/Error"}},
	}
	if r.body != nil {
		body := s.content("At most "+formatBytes(maxBodyBytes)+".", "json", r.body)
		body["required"], op["requestBody"] = true, body
	}
	if r.takesEvents {
		op["requestBody"] = eventsBody()
	}
	return op
}

func eventsBody() object {
	event := object{"type": "object"}
	return object{
		"required":    true,
		"description": "At most " + formatBytes(ingest.MaxBodyBytes) + ", also after gzip is unpacked.",
		"content": object{
			"application/json": object{"schema": object{"oneOf": []object{event, {"type": "array", "items": event}}}},
			mediaLines:         object{"schema": event},
		},
	}
}

func openAPI() object {
	s, paths := schemas{}, map[string]object{}
	for _, r := range routes() {
		if paths[r.path] == nil {
			paths[r.path] = object{}
		}
		paths[r.path][strings.ToLower(r.method)] = s.operation(r)
	}
	return object{
		"openapi": "3.0.3", "info": object{"title": "korvet", "version": "1"}, "servers": []object{{"url": apiPrefix}},
		"paths":    paths,
		"security": []object{{}, {"basic": []string{}}, {"bearer": []string{}}},
		"components": object{
			"schemas": s,
			"responses": object{"Error": s.content("A failure. Retry after 429 and 503.", "json",
				reflect.TypeFor[errorResponse]())},
			"securitySchemes": object{"basic": object{"type": "http", "scheme": "basic"},
				"bearer": object{"type": "http", "scheme": "bearer"}},
		},
	}
}

// compact writes each property and parameter on one line.
func compact(n *yaml.Node, depth int) {
	if depth == 5 {
		n.Style |= yaml.FlowStyle
	}
	for _, child := range n.Content {
		compact(child, depth+1)
	}
}

func TestOpenAPIFileMatchesTheRoutes(t *testing.T) {
	var document yaml.Node
	if err := document.Encode(openAPI()); err != nil {
		t.Fatal(err)
	}
	compact(&document, 0)
	want := bytes.NewBufferString("# Generated by `go test ./internal/web/console -update`; do not edit.\n")
	encoder := yaml.NewEncoder(want)
	encoder.SetIndent(2)
	if err := encoder.Encode(&document); err != nil {
		t.Fatal(err)
	}
	if *update {
		if err := os.WriteFile("openapi.yaml", want.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile("openapi.yaml"); err != nil || string(got) != want.String() {
		t.Errorf("openapi.yaml is out of date (%v): run go test ./internal/web/console -update", err)
	}
}
