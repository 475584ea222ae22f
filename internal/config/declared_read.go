package config

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/config/units"
)

var (
	declaredSetting = regexp.MustCompile(`^korvet\.declared-topics\[(\d+)\](?:\.(.+))?$`)
	declaredEnv     = regexp.MustCompile(`^KORVET_DECLARED_TOPICS_(\d+)(_.+)?$`)
)

// declaredConfig precedes the name of a topic setting in a field of a declaration.
const declaredConfig = "config."

// declaredSettingOf returns the setting of a numbered declaration's variable, or "" for other variables.
func declaredSettingOf(variable string) string {
	m := declaredEnv.FindStringSubmatch(variable)
	if m == nil {
		return ""
	}
	return fmt.Sprintf("%s[%s]%s", DeclaredSetting, m[1], strings.ToLower(strings.ReplaceAll(m[2], "_", ".")))
}

func declaredWarning(field, text string) string {
	name := strings.TrimPrefix(field, declaredConfig)
	return strings.TrimPrefix(topicconfig.SettingWarning(name, text), name+"="+units.Trim(text)+" ")
}

// declaration is one topic while its entries are read.
type declaration struct {
	DeclaredTopic
	table  map[string]string // the settings that its kind of table stands for
	source entry             // its first
	failed Problems
}

func newDeclaration(source entry) *declaration {
	return &declaration{DeclaredTopic: DeclaredTopic{Configs: map[string]string{}}, source: source}
}

// declareTopics reads the short list and the entries of korvet.declared-topics[n].
func (c *Config) declareTopics(short entry, numbered []entry, v *Values) (problems Problems) {
	seen := map[string]bool{}
	for _, d := range slices.Concat(shortDeclarations(short), numberedDeclarations(numbered, v)) {
		if len(d.failed) == 0 {
			d.note(d.source, d.finish())
		}

		key := strings.ReplaceAll(d.Name, ".", "_")
		if seen[key] && key != "" {
			d.note(d.source, errors.New("is declared twice, or differs from another only in '.' and '_'"))
		}
		seen[key] = true

		for _, p := range d.failed {
			if d.Name != "" {
				p.Message = "topic " + d.Name + ": " + p.Message
			}
			problems = append(problems, p)
		}
		c.Declared.Topics = append(c.Declared.Topics, d.DeclaredTopic)
	}
	return problems
}

// shortDeclarations does not split at spaces, or "orders 6" would declare a topic named 6.
func shortDeclarations(list entry) (all []*declaration) {
	isSeparator := func(r rune) bool { return strings.ContainsRune(",;\n", r) }
	for item := range strings.FieldsFuncSeq(list.text, isSeparator) {
		e := list
		e.text = units.Trim(item)
		if e.text == "" {
			continue
		}

		d := newDeclaration(e)
		d.note(e, d.setShort(e.text))
		all = append(all, d)
	}
	return all
}

// numberedDeclarations lets a later entry for the same field win.
func numberedDeclarations(entries []entry, v *Values) (all []*declaration) {
	if len(entries) == 0 {
		return nil
	}

	schema, _ := topicconfig.New(topicconfig.Options{}) // Only defaults and patterns can be wrong.
	byNumber := map[int]*declaration{}
	for _, e := range entries {
		m := declaredSetting.FindStringSubmatch(e.name)
		n, err := strconv.Atoi(m[1])
		if byNumber[n] == nil {
			byNumber[n] = newDeclaration(e)
		}
		if err == nil {
			err = byNumber[n].set(schema, m[2], units.Trim(e.text))
		}
		byNumber[n].note(e, err)
		v.put(Value{Name: e.name, Text: e.text, Origin: e.origin})
	}

	for _, n := range slices.Sorted(maps.Keys(byNumber)) {
		all = append(all, byNumber[n])
	}
	return all
}

func (d *declaration) note(e entry, err error) {
	if err != nil {
		d.failed = append(d.failed, e.problem(err.Error()))
	}
}

func (d *declaration) set(schema *topicconfig.Schema, field, text string) (err error) {
	if name, isConfig := strings.CutPrefix(field, declaredConfig); isConfig {
		return d.setConfig(schema, name, text)
	}

	switch field {
	case "":
		err = d.setShort(text)
	case "name":
		err = d.setName(text)
	case "partitions":
		d.Partitions, err = parsePartitions(text)
	case "table":
		d.table, err = topicconfig.TableSettings(strings.ToLower(text))
	default:
		err = errors.New("unknown field: use name, partitions, table, or a topic setting as in config.retention.ms")
	}
	return err
}

// setShort reads NAME[:[PARTITIONS][:TABLE]].
func (d *declaration) setShort(text string) error {
	name, rest, _ := strings.Cut(text, ":")
	partitions, table, _ := strings.Cut(rest, ":")
	if err := d.setName(units.Trim(name)); err != nil {
		return err
	}

	for _, part := range [][2]string{{"partitions", partitions}, {"table", table}} {
		value := units.Trim(part[1])
		if value == "" {
			continue
		}
		if err := d.set(nil, part[0], value); err != nil {
			return fmt.Errorf("%s: %w (the form is NAME:PARTITIONS:TABLE)", part[0], err)
		}
	}
	return nil
}

func (d *declaration) setName(name string) error {
	if topicconfig.CheckName(name) != nil {
		return errors.New("a topic's name must be 1 to 249 ASCII letters, digits, '.', '_' and '-', and not . or .. alone")
	}
	if topicconfig.Internal(name) {
		return errors.New("an internal topic cannot be declared")
	}
	if d.Name != "" && d.Name != name { // The new topic would inherit the other's settings, such as its retention.
		return fmt.Errorf("has this number already (%s): give %s an unused number", d.source.origin, name)
	}

	d.Name = name
	return nil
}

func (d *declaration) setConfig(schema *topicconfig.Schema, name, text string) error {
	setting, known := schema.Setting(name)
	if !known {
		var names []string
		for _, s := range schema.Settings() {
			names = append(names, s.Name)
		}
		return errors.New(unknown(name, names))
	}

	value, err := topicconfig.ParseSetting(name, text)
	if err == nil {
		d.Configs[name], err = setting.Parse(value)
	}
	return err
}

// finish adds the settings of the table, and checks them together.
func (d *declaration) finish() error {
	if d.Name == "" {
		return errors.New("belongs to a declaration without a name")
	}

	for _, name := range slices.Sorted(maps.Keys(d.table)) {
		given, isGiven := d.Configs[name]
		if isGiven && given != d.table[name] {
			return fmt.Errorf("its table sets %s=%s, which its config contradicts", name, d.table[name])
		}
		d.Configs[name] = d.table[name]
	}

	effective := topicconfig.Described(d.Name, d.Configs)
	return effective.CheckRetention(d.Configs)
}
