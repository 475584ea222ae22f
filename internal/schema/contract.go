package schema

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/google/uuid"
)

// Contract is what a registry stores beside a schema for its clients, which apply the rules themselves.
type Contract struct {
	Metadata *Metadata `json:"metadata,omitempty"`
	RuleSet  *RuleSet  `json:"ruleSet,omitempty"`
}

// Metadata describes a schema.
type Metadata struct {
	Tags       map[string][]string `json:"tags,omitempty"` // by the path of a field
	Properties map[string]string   `json:"properties,omitempty"`
	Sensitive  []string            `json:"sensitive,omitempty"` // names of properties
}

// RuleSet has the rules that serializers and deserializers run.
type RuleSet struct {
	MigrationRules []Rule `json:"migrationRules,omitempty"`
	DomainRules    []Rule `json:"domainRules,omitempty"`
	EncodingRules  []Rule `json:"encodingRules,omitempty"`
	EnableAt       string `json:"enableAt,omitempty"`
}

// Rule checks or transforms records.
type Rule struct {
	Name      string            `json:"name"`
	Doc       string            `json:"doc,omitempty"`
	Kind      string            `json:"kind"`
	Mode      string            `json:"mode"`
	Type      string            `json:"type"`
	Tags      []string          `json:"tags,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Expr      string            `json:"expr,omitempty"`
	OnSuccess string            `json:"onSuccess,omitempty"`
	OnFailure string            `json:"onFailure,omitempty"`
	Disabled  bool              `json:"disabled"`
}

// Normalize returns a copy with sorted sets, the defaults of rules, and nil for each empty part.
func (c Contract) Normalize() Contract {
	var normal Contract
	if m := c.Metadata; m != nil && len(m.Tags)+len(m.Properties)+len(m.Sensitive) > 0 {
		normal.Metadata = &Metadata{
			Tags: map[string][]string{}, Properties: maps.Clone(m.Properties), Sensitive: sortedSet(m.Sensitive),
		}
		for path, tags := range m.Tags {
			normal.Metadata.Tags[path] = sortedSet(tags)
		}
	}
	if r := c.RuleSet; len(r.all()) > 0 {
		normal.RuleSet = &RuleSet{
			MigrationRules: normalRules(r.MigrationRules), DomainRules: normalRules(r.DomainRules),
			EncodingRules: normalRules(r.EncodingRules), EnableAt: r.EnableAt,
		}
	}
	return normal
}

func normalRules(rules []Rule) []Rule {
	rules = slices.Clone(rules)
	for i := range rules {
		rule := &rules[i]
		rule.Kind = cmp.Or(rule.Kind, "TRANSFORM")
		rule.Mode = cmp.Or(rule.Mode, "WRITEREAD")
		rule.Tags = sortedSet(rule.Tags)
	}
	return rules
}

func sortedSet(values []string) []string {
	sorted := append([]string{}, values...)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

func (r *RuleSet) all() []Rule {
	if r == nil {
		return nil
	}
	return slices.Concat(r.MigrationRules, r.DomainRules, r.EncodingRules)
}

// Check returns why clients could not read the rules of a normalized contract.
func (c Contract) Check() error {
	if c.RuleSet == nil {
		return nil
	}
	migrating, other := []string{"UPGRADE", "DOWNGRADE", "UPDOWN"}, []string{"WRITE", "READ", "WRITEREAD"}
	return cmp.Or(checkRules(c.RuleSet.MigrationRules, migrating), checkRules(c.RuleSet.DomainRules, other),
		checkRules(c.RuleSet.EncodingRules, other))
}

func checkRules(rules []Rule, modes []string) error {
	seen := map[string]bool{}
	for _, rule := range rules {
		switch {
		case rule.Name == "" || rule.Type == "":
			return errors.New("each rule needs a name and a type")
		case seen[rule.Name]:
			return fmt.Errorf("two rules have the name %q", rule.Name)
		case rule.Kind != "TRANSFORM" && rule.Kind != "CONDITION":
			return fmt.Errorf("the kind of rule %q must be TRANSFORM or CONDITION", rule.Name)
		case !slices.Contains(modes, rule.Mode):
			return fmt.Errorf("the mode of rule %q must be one of %v", rule.Name, modes)
		}
		seen[rule.Name] = true
	}
	return nil
}

// GUID returns the id that Confluent's registry derives from the same text and references.
func (d Definition) GUID() uuid.UUID { return Contract{}.GUID(d) }

// GUID returns the id that Confluent's registry derives from a definition with a normalized contract.
func (c Contract) GUID(d Definition) uuid.UUID {
	data := []byte(d.Text)
	add := func(texts ...string) {
		for _, text := range texts {
			data = append(data, text...)
		}
	}
	addPairs := func(pairs map[string]string) {
		for _, key := range slices.Sorted(maps.Keys(pairs)) {
			add(key, pairs[key])
		}
	}
	for _, ref := range d.References {
		add(ref.Name, ref.Subject)
		data = binary.BigEndian.AppendUint32(data, uint32(ref.Version))
	}
	if m := c.Metadata; m != nil {
		for _, path := range slices.Sorted(maps.Keys(m.Tags)) {
			add(path)
			add(m.Tags[path]...)
		}
		addPairs(m.Properties)
		add(m.Sensitive...)
	}
	for _, rule := range c.RuleSet.all() {
		add(rule.Name, rule.Doc, rule.Kind, rule.Mode, rule.Type)
		add(rule.Tags...)
		addPairs(rule.Params)
		add(rule.Expr, rule.OnSuccess, rule.OnFailure)
		if rule.Disabled {
			data = append(data, 1)
		}
	}
	return md5.Sum(data)
}
