package registry

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// fingerprint hashes a schema's normalised form and its references, whose own fingerprints are in referenced.
// Fingerprints are stored, so a change to the normalised form would give known schemas new ids.
func fingerprint(s *schema.Schema, referenced []string) (string, error) {
	normal, err := normalize(s)
	if err != nil {
		return "", err
	}
	var references []string
	for i, ref := range s.Definition().References {
		references = append(references, fmt.Sprintf("%s\n%s\n%d\n%s\n", ref.Name, ref.Subject, ref.Version, referenced[i]))
	}
	slices.Sort(references)
	head := fmt.Appendf(nil, "%s %d\n%s", s.Format(), len(references), strings.Join(references, ""))
	return hash(append(head, normal...)), nil
}

func hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:16])
}

// An entry's fingerprint is followed by the hash of its contract, if it has one, and by its numbering if an older entry
// differs only in that.
const (
	contractSeparator  = "+"
	numberingSeparator = "/"
)

func withContract(fingerprint string, c schema.Contract) string {
	if text := contractText(c); text != "" {
		return fingerprint + contractSeparator + hash([]byte(text))
	}
	return fingerprint
}

// formOf returns what finds a schema's version if its fingerprint does not. JSON schemas need none.
func formOf(s *schema.Schema) (form schemastore.Form, err error) {
	var canonical []byte
	switch s.Format() {
	case schema.JSON:
		return form, nil
	case schema.Avro:
		canonical, err = canonicalAvro(s)
	case schema.Protobuf:
		canonical, err = canonicalProtobuf(s.Protobuf())
	}
	form.Canonical = hash(canonical)
	if numbering := s.Numbering(); numbering != "" {
		form.Numbering = hash([]byte(numbering))
	}
	return form, err
}

// normalize returns bytes that are equal for the most common spellings of a schema.
func normalize(s *schema.Schema) ([]byte, error) {
	if s.Format() == schema.Protobuf {
		normal, err := normalizeProtobuf(s.Protobuf())
		return append(normal, s.OddPackage()...), err
	}
	document, err := schema.DecodeJSON(schema.WithoutComments(s.Definition().Text))
	if err != nil {
		return nil, err
	}
	if s.Format() == schema.Avro {
		document = normalizeAvro(document, "")
	}
	return json.Marshal(document) // sorts keys
}

// normalizeAvro qualifies all names and unwraps {"type": name}. Unlike Avro's Parsing Canonical Form, it keeps
// defaults, logical types, documentation and other properties.
func normalizeAvro(node any, namespace string) any {
	switch node := node.(type) {
	case string:
		for kind := schema.AvroNull; kind < schema.AvroRecord; kind++ {
			if node == kind.String() {
				return node
			}
		}
		return schema.AvroFullName(node, namespace)
	case []any:
		for i, branch := range node {
			node[i] = normalizeAvro(branch, namespace)
		}
	case map[string]any:
		return normalizeAvroObject(node, namespace)
	}
	return node
}

func normalizeAvroObject(object map[string]any, namespace string) any {
	switch kind, _ := object["type"].(string); kind {
	case "record", "error":
		namespace = qualifyAvro(object, namespace)
		fields, _ := object["fields"].([]any)
		for _, field := range fields {
			if field, ok := field.(map[string]any); ok {
				field["type"] = normalizeAvro(field["type"], namespace)
			}
		}
	case "enum", "fixed":
		qualifyAvro(object, namespace)
	case "array":
		object["items"] = normalizeAvro(object["items"], namespace)
	case "map":
		object["values"] = normalizeAvro(object["values"], namespace)
	default:
		object["type"] = normalizeAvro(object["type"], namespace)
		if len(object) == 1 {
			return object["type"]
		}
	}
	return object
}

// qualifyAvro gives a named type its full name and aliases, and returns its namespace.
func qualifyAvro(object map[string]any, namespace string) string {
	if own, ok := object["namespace"].(string); ok {
		namespace = own
		delete(object, "namespace")
	}
	name, _ := object["name"].(string)
	name = schema.AvroFullName(name, namespace)
	object["name"], namespace = name, name[:max(strings.LastIndexByte(name, '.'), 0)]
	aliases, _ := object["aliases"].([]any)
	for i, alias := range aliases {
		if alias, ok := alias.(string); ok {
			aliases[i] = schema.AvroFullName(alias, namespace)
		}
	}
	return namespace
}
