package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/schema/pattern"
)

const (
	// jsonBase is what relative references are resolved against. The name is reserved and never looked up.
	jsonBase = "https://schema.invalid/"
	jsonRoot = jsonBase + ".root"
	// maxJSONObjects bounds the library's compile time, which grows with the square of the subschemas.
	maxJSONObjects = 20_000
	// maxJSONExponent bounds the memory of a number, which the library expands to an exact fraction.
	maxJSONExponent = 1000
)

// jsonDocuments is a compiled JSON schema together with the documents that it came from.
type jsonDocuments struct {
	root         *jsonschema.Schema
	dependencies []dependency
	// objects and keys have the documents' objects and their keys in the order written, by URL and JSON pointer.
	objects map[string]map[string]any
	keys    map[string][]string

	compiling sync.Mutex
	patterns  pattern.Compiler
	flaw      error
}

func compileJSON(text string, dependencies []dependency) (*jsonDocuments, error) {
	d := &jsonDocuments{
		dependencies: dependencies, objects: map[string]map[string]any{}, keys: map[string][]string{},
	}
	document, err := d.parse(jsonRoot, text)
	if err != nil {
		return nil, err
	}
	compiler := jsonschema.NewCompiler()
	compiler.DefaultDraft(jsonschema.Draft7)
	compiler.UseLoader(d)
	compiler.UseRegexpEngine(d.compilePattern)
	if err := compiler.AddResource(jsonRoot, document); err != nil {
		return nil, err
	}
	d.root, err = compiler.Compile(jsonRoot)
	if err != nil {
		message := strings.NewReplacer(jsonRoot, "", jsonBase, "", "\n", " ").Replace(err.Error())
		return nil, errors.New(message)
	}
	d.flaw = d.patterns.Err()
	return d, nil
}

// Load implements jsonschema.URLLoader. A $ref is resolved against the $id around it, whereas a reference is named as
// the $ref was written. So the longest name with which the URL ends is the one meant.
func (d *jsonDocuments) Load(location string) (any, error) {
	var found *dependency
	longest := -1
	unescaped, _ := url.PathUnescape(location)
	for i, candidate := range d.dependencies {
		name, _, _ := strings.Cut(candidate.name, "#")
		suffix := "/" + strings.TrimLeft(name, "./")
		matches := location == name || strings.HasSuffix(location, suffix) || strings.HasSuffix(unescaped, suffix)
		if matches && len(suffix) >= longest {
			found, longest = &d.dependencies[i], len(suffix)
		}
	}
	if found == nil {
		return nil, errors.New("it is not among the schema's references")
	}
	return d.parse(location, found.text)
}

func (d *jsonDocuments) parse(location, text string) (any, error) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	document, err := d.parseValue(decoder, location+"#")
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, fmt.Errorf("at byte %d: %w", decoder.InputOffset(), err)
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("at byte %d: text follows the schema", decoder.InputOffset())
	}
	return document, nil
}

func (d *jsonDocuments) parseValue(decoder *json.Decoder, location string) (any, error) {
	const maxLocation = 4096 // every subschema stores its path
	if len(location) > maxLocation {
		return nil, fmt.Errorf("the path to a value has more than %d bytes", maxLocation)
	}
	token, err := decoder.Token()
	if err != nil {
		return nil, err
	}
	switch token {
	case json.Delim('{'):
		return d.parseObject(decoder, location)
	case json.Delim('['):
		items := []any{}
		for decoder.More() {
			item, err := d.parseValue(decoder, location+"/"+strconv.Itoa(len(items)))
			if err != nil {
				return nil, err
			}
			items = append(items, item)
		}
		_, err := decoder.Token()
		return items, err
	}
	if number, ok := token.(json.Number); ok {
		return token, CheckJSONNumber(string(number))
	}
	return token, nil
}

func (d *jsonDocuments) parseObject(decoder *json.Decoder, location string) (any, error) {
	if len(d.objects) >= maxJSONObjects {
		return nil, fmt.Errorf("the schema has more than %d objects", maxJSONObjects)
	}
	object := map[string]any{}
	d.objects[location] = object
	for decoder.More() {
		token, err := decoder.Token()
		if err != nil {
			return nil, err
		}
		key, _ := token.(string)
		if _, ok := object[key]; ok {
			return nil, fmt.Errorf("the key %q appears twice", key)
		}
		escaped := strings.ReplaceAll(strings.ReplaceAll(key, "~", "~0"), "/", "~1")
		object[key], err = d.parseValue(decoder, location+"/"+escaped)
		if err != nil {
			return nil, err
		}
		d.keys[location] = append(d.keys[location], key)
	}
	_, err := decoder.Token()
	return object, err
}

// CheckJSONNumber rejects a number that takes too much time or memory as an exact fraction.
func CheckJSONNumber(number string) error {
	if len(number) > maxJSONExponent {
		return fmt.Errorf("a number has more than %d digits", maxJSONExponent)
	}
	if i := strings.IndexAny(number, "eE"); i >= 0 {
		if n, err := strconv.Atoi(number[i+1:]); err != nil || n > maxJSONExponent || n < -maxJSONExponent {
			return fmt.Errorf("the exponent of %s is beyond %d", number, maxJSONExponent)
		}
	}
	return nil
}

// compilePattern leaves an invalid pattern to Schema.Flaw, since stored schemas may have one.
func (d *jsonDocuments) compilePattern(text string) (jsonschema.Regexp, error) {
	d.compiling.Lock() // the library's Validate also calls this, for the format regex
	defer d.compiling.Unlock()
	return d.patterns.Compile(text), nil
}

// JSONKeywords returns a subschema of a JSON schema as it was written, including unknown keywords such as
// connect.type. Numbers are json.Number. It returns nil for a boolean schema.
func (s *Schema) JSONKeywords(node *jsonschema.Schema) map[string]any {
	return s.json.objects[jsonLocation(node)]
}

// JSONProperties returns the names of a subschema's properties in the order in which they were written.
func (s *Schema) JSONProperties(node *jsonschema.Schema) []string {
	return s.json.keys[jsonLocation(node)+"/properties"]
}

func jsonLocation(node *jsonschema.Schema) string {
	document, pointer, _ := strings.Cut(node.Location, "#")
	if unescaped, err := url.PathUnescape(pointer); err == nil {
		pointer = unescaped
	}
	return document + "#" + pointer
}
