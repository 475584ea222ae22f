// Package compat decides whether one schema can read the data of another. Avro follows Java's SchemaCompatibility.
// Protobuf refuses changes that lose or misread fields, and JSON Schema allows constraints only to loosen.
package compat

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
)

// Options selects among the rules.
type Options struct {
	// Lenient is compatibilityPolicy=LENIENT. It lets a JSON schema add an optional property to any object, remove a
	// property, and restrict or forbid additional properties.
	Lenient bool
}

// Check returns why reader cannot read data written with writer, or nothing if it can. Each reason starts with a path,
// and at most 20 are listed. Schemas that are too complex to compare in bounded time and memory are incompatible.
func Check(reader, writer *schema.Schema, opt Options) []string {
	if reader.Format() != writer.Format() {
		return []string{fmt.Sprintf("the reader's schema type is %s and the writer's is %s",
			reader.Format(), writer.Format())}
	}
	b := newBudget()
	var found *fault
	switch reader.Format() {
	case schema.Avro:
		found = checkAvro(b, reader.Avro(), writer.Avro())
	case schema.Protobuf:
		found = checkProtobuf(b, reader.Protobuf(), writer.Protobuf())
	case schema.JSON:
		found = checkJSON(b, reader.JSON(), writer.JSON(), opt.Lenient)
	}
	if b.exceeded {
		return []string{"the schemas are too complex to compare: simplify them, or set the compatibility to NONE"}
	}
	return found.reasons()
}

const (
	maxReasons   = 20
	maxNameBytes = 200 // of a name or value in a reason
	maxPathSteps = 40  // of a path in a reason
)

// fault is a reason, or a step of a path with the faults below it. Nil means compatible. A fault has no link to its
// parent, so the result for a pair of types can be shared by every place that uses the pair.
type fault struct {
	format string // formatted on demand, since most faults belong to union branches that were only tried
	args   []any
	step   string
	causes []*fault
}

func refuse(format string, args ...any) *fault { return &fault{format: format, args: args} }

// at puts f below a step of the path, such as ".name" or "[]".
func (f *fault) at(step string) *fault {
	if f == nil {
		return nil
	}
	return &fault{step: step, causes: []*fault{f}}
}

// faults collects the faults at one place.
type faults []*fault

func (fs *faults) add(f *fault) {
	if f != nil && len(*fs) <= maxReasons {
		*fs = append(*fs, f)
	}
}

func (fs faults) join() *fault {
	if len(fs) == 0 {
		return nil
	}
	return &fault{causes: fs}
}

// reasons lists each reason once, with the first path that leads to it.
func (f *fault) reasons() []string {
	var reasons []string
	seen := map[*fault]bool{nil: true}
	var visit func(f *fault, path []string)
	visit = func(f *fault, path []string) {
		if seen[f] || len(reasons) > maxReasons {
			return
		}
		seen[f] = true
		if f.step != "" {
			path = append(path, clip(f.step))
		}
		if f.format != "" {
			reasons = append(reasons, formatPath(path)+": "+f.message())
		}
		for _, cause := range f.causes {
			visit(cause, path)
		}
	}
	visit(f, nil)
	if len(reasons) > maxReasons {
		reasons[maxReasons] = "further differences are not listed"
	}
	return reasons
}

func (f *fault) message() string {
	args := make([]any, len(f.args))
	for i, arg := range f.args {
		args[i] = clip(fmt.Sprint(arg))
	}
	return fmt.Sprintf(f.format, args...)
}

func formatPath(steps []string) string {
	if len(steps) > maxPathSteps {
		return formatPath(steps[:maxPathSteps/2]) + "…" + strings.Join(steps[len(steps)-maxPathSteps/2:], "")
	}
	return strings.TrimPrefix(strings.Join(steps, ""), ".")
}

func clip(text string) string {
	if len(text) <= maxNameBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxNameBytes], "") + "…"
}
