package schema

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"
)

// The limits of Compile.
const (
	MaxSize       = 1 << 20 // bytes of one definition's text
	MaxTotalSize  = 8 << 20 // bytes of a definition and all that it references, directly or not
	MaxReferences = 1000    // schemas that a definition references, directly or not
	MaxDepth      = 200     // levels of brackets in a text, and of references
	compileTime   = 20 * time.Second
)

// ErrInvalid means that a definition can never be compiled.
var ErrInvalid = errors.New("invalid schema")

// Resolver returns the definition that a reference points to.
type Resolver func(ctx context.Context, ref Reference) (Definition, error)

// dependency is a resolved reference.
type dependency struct {
	name, text string
}

// Compile parses and checks a definition. It accepts all that a registry may hold: see Schema.Flaw. resolve may be
// nil if there are no references. The error wraps ErrInvalid, an error of resolve, or that of a context that ended,
// which it does after 20 s at the latest.
func Compile(ctx context.Context, def Definition, resolve Resolver) (*Schema, error) {
	ctx, cancel := context.WithTimeout(ctx, compileTime)
	defer cancel()
	c := closure{resolve: resolve, format: def.Format, done: map[Reference]bool{}}
	if err := c.add(ctx, def, 0); err != nil {
		return nil, err
	}
	s := &Schema{definition: def, dependencies: c.dependencies, size: c.size}
	// Not every library takes a context. The limits above bound what an abandoned goroutine still does.
	result := make(chan error, 1)
	go func() { result <- s.compile(ctx) }()
	select {
	case err := <-result:
		if err == nil {
			return s, nil
		}
		if ctx.Err() == nil {
			return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	case <-ctx.Done():
	}
	return nil, fmt.Errorf("compile schema: %w", ctx.Err())
}

func (s *Schema) compile(ctx context.Context) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the parser failed: %v", cause)
		}
	}()
	switch text := s.definition.Text; s.definition.Format {
	case Avro:
		s.avro, err = compileAvro(text, s.dependencies)
	case Protobuf:
		s.protobuf, err = compileProtobuf(ctx, text, s.dependencies)
	case JSON:
		s.json, err = compileJSON(text, s.dependencies)
	default:
		err = fmt.Errorf("unknown schema type %q", s.definition.Format)
	}
	return err
}

// closure collects what a definition references, each schema after those that it references itself.
type closure struct {
	resolve      Resolver
	format       Format
	done         map[Reference]bool // false while the reference's own references are being added
	dependencies []dependency
	size         int
}

func (c *closure) add(ctx context.Context, def Definition, depth int) error {
	c.size += len(def.Text)
	if err := c.checkLimits(def, depth); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	for _, ref := range def.References {
		if done, seen := c.done[ref]; done {
			continue
		} else if seen {
			return fmt.Errorf("%w: reference %q refers to itself", ErrInvalid, ref.Name)
		}
		if c.resolve == nil {
			return fmt.Errorf("%w: reference %q cannot be resolved", ErrInvalid, ref.Name)
		}
		c.done[ref] = false
		target, err := c.resolve(ctx, ref)
		if err != nil {
			return fmt.Errorf("resolve reference %q: %w", ref.Name, err)
		}
		if target.Format != c.format {
			return fmt.Errorf("%w: reference %q is of type %s, not %s", ErrInvalid, ref.Name, target.Format, c.format)
		}
		if err := c.add(ctx, target, depth+1); err != nil {
			return err
		}
		c.done[ref] = true
		c.dependencies = append(c.dependencies, dependency{ref.Name, target.Text})
	}
	return nil
}

func (c *closure) checkLimits(def Definition, depth int) error {
	switch {
	case def.Text == "":
		return errors.New("the schema is empty")
	case len(def.Text) > MaxSize:
		return fmt.Errorf("the schema has %d bytes, and the limit is %d", len(def.Text), MaxSize)
	case c.size > MaxTotalSize:
		return fmt.Errorf("the schema and its references have more than %d bytes", MaxTotalSize)
	case len(c.done) > MaxReferences || len(def.References) > MaxReferences:
		return fmt.Errorf("the schema has more than %d references", MaxReferences)
	case depth > MaxDepth || bracketDepth(def.Text) > MaxDepth:
		return fmt.Errorf("the schema is nested more than %d levels deep", MaxDepth)
	case !utf8.ValidString(def.Text):
		return errors.New("the schema is not UTF-8 text")
	}
	return nil
}

// bracketDepth returns the deepest nesting of brackets in JSON or a .proto file, outside strings and comments.
func bracketDepth(text string) int {
	depth, deepest := 0, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '{', '[', '<':
			depth++
			deepest = max(deepest, depth)
		case '}', ']', '>':
			depth = max(depth-1, 0)
		case '"', '\'':
			i = stringEnd(text, i)
		case '/':
			i = commentEnd(text, i)
		}
	}
	return deepest
}

// stringEnd returns the last byte of the string that starts at i, or of its line.
func stringEnd(text string, i int) int {
	quote := text[i]
	for i++; i < len(text) && text[i] != quote && text[i] != '\n'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// commentEnd returns the last byte of the comment that starts at i, or i if none does.
func commentEnd(text string, i int) int {
	if i+1 == len(text) {
		return i
	}
	switch text[i+1] {
	case '/':
		for i < len(text) && text[i] != '\n' {
			i++
		}
	case '*':
		for i += 3; i < len(text) && text[i-1:i+1] != "*/"; {
			i++
		}
	}
	return i
}
