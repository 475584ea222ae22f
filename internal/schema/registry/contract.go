package registry

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

// Contracts are part of the index, which every broker holds in memory.
const (
	maxContractBytes    = 64 << 10
	maxAllContractBytes = 32 << 20
)

// versionProperty is a property in which Confluent's registry keeps the number of the schema's version.
const versionProperty = "confluent:version"

// contractText returns the JSON of a normalized contract, or "" if it is empty.
func contractText(c schema.Contract) string {
	if c == (schema.Contract{}) {
		return ""
	}
	text, _ := json.Marshal(c) // this type always encodes
	return string(text)
}

func checkContract(sent schema.Contract) error {
	normal := sent.Normalize()
	if len(contractText(normal)) > maxContractBytes {
		return Errorf(InvalidSchema, "Invalid schema: metadata and ruleSet have more than %d KB.", maxContractBytes>>10)
	}
	if err := normal.Check(); err != nil {
		return Errorf(InvalidRuleSet, "Invalid ruleSet: %v.", err)
	}
	return nil
}

// checkContractRoom refuses a contract that the registry cannot store.
func (v *View) checkContractRoom(c schema.Contract) error {
	if size := len(contractText(c)); size > 0 && v.state.ContractBytes()+size > maxAllContractBytes {
		return Errorf(NotPermitted, "The registry has reached its limit of %d MB of metadata and rules.",
			maxAllContractBytes>>20)
	}
	return nil
}

// inherit returns the normalized contract of a new version. A part that was not sent is that of the latest version.
func (v *View) inherit(subject string, sent schema.Contract) schema.Contract {
	latest, err := v.find(subject, Latest, Live)
	if err != nil {
		return sent.Normalize()
	}
	previous := v.EntryOf(latest)
	if sent.Metadata == nil {
		sent.Metadata = previous.Metadata
	}
	if sent.RuleSet == nil {
		sent.RuleSet = previous.RuleSet
	}
	return sent.Normalize()
}

func statedVersion(c schema.Contract) string {
	if c.Metadata == nil {
		return ""
	}
	return c.Metadata.Properties[versionProperty]
}

// withVersion updates versionProperty in a contract that has it.
func withVersion(c schema.Contract, number int32) schema.Contract {
	c = c.Normalize()
	if statedVersion(c) != "" {
		c.Metadata.Properties[versionProperty] = strconv.Itoa(int(number))
	}
	return c
}

func withoutVersion(c schema.Contract) schema.Contract {
	if statedVersion(c) == "" {
		return c
	}
	c = c.Normalize()
	delete(c.Metadata.Properties, versionProperty)
	return c.Normalize()
}

// sameContract reports whether a caller means the contract of a version. It need not state versionProperty.
func sameContract(sent, stored schema.Contract, number int32) bool {
	stated := statedVersion(sent)
	if stated != "" && stated != statedVersion(stored) && stated != strconv.Itoa(int(number)) {
		return false
	}
	return contractText(withoutVersion(sent)) == contractText(withoutVersion(stored))
}

// WithProperties returns the highest version of a subject whose metadata has all of some properties.
func (v *View) WithProperties(subject string, wanted map[string]string, filter Filter) (schemastore.Version, error) {
	versions, err := v.Versions(subject, filter)
	if err != nil {
		return schemastore.Version{}, err
	}
	for _, version := range slices.Backward(versions) {
		metadata := v.EntryOf(version).Metadata
		if metadata == nil {
			continue
		}
		lacking := maps.Clone(wanted)
		maps.DeleteFunc(lacking, func(key, value string) bool {
			stored, ok := metadata.Properties[key]
			return ok && stored == value
		})
		if len(lacking) == 0 {
			return version, nil
		}
	}
	return schemastore.Version{}, Errorf(SchemaNotFound, "Schema not found.")
}
