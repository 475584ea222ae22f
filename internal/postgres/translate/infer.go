package translate

import (
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// A client may leave a parameter's type to the server, and DuckDB's shell cannot describe parameters. So the type comes
// from a cast or a keyword beside the parameter, or else from a probe: a variant of the query in which the parameter is a
// value that fits nothing. DuckDB's error then names the type that it did not fit. The other parameters are NULL in a
// probe, which fits everything.

const (
	// maxProbes bounds the work for one statement. The parameters of an IN list share a probe.
	maxProbes = 100

	misfit     = " struct_pack(misfit := true) "
	misfitType = `STRUCT\(misfit BOOLEAN\)`
	otherType  = `([A-Z_]+(?: WITH TIME ZONE|\(\d+,\d+\))?(?:\[\])?)`
	separator  = `(?: and type | and |, )`
)

// mismatch finds the other type in "Cannot compare values of type BIGINT and type STRUCT(…)" and in "No function matches
// the given name and argument types '//(STRUCT(…), DOUBLE)'".
var mismatch = regexp.MustCompile(`(?:of type |'//\()(?:` +
	otherType + separator + misfitType + `|` + misfitType + separator + otherType + `)`)

// InferTypes returns the types of a query's parameters, given those that the client has declared. An OID of 0 is
// unknown, and stays so if the query gives no clue. Such a parameter is then like a constant in quotes.
func (t Translator) InferTypes(query string, declared []uint32, bind engine.Binder) ([]uint32, error) {
	oids := slices.Clone(declared)
	if !slices.Contains(oids, 0) {
		return oids, nil
	}

	in := inference{Translator: t, query: query, lexemes: sqltext.Lex(query), bind: bind, probed: map[change]types.Type{}}
	in.partners = in.lexemes.Partners()
	var brackets []int // that are open
	for i, l := range in.lexemes {
		switch {
		case in.partners[i] > i:
			brackets = append(brackets, i)
		case in.partners[i] >= 0:
			brackets = brackets[:len(brackets)-1]
		case l.Class == sqltext.Parameter && oids[numberOf(l)-1] == 0:
			found, err := in.typeAt(i, brackets)
			if err != nil {
				return nil, err
			}
			oids[numberOf(l)-1] = found.OID
		}
	}
	return oids, nil
}

type inference struct {
	Translator
	query    string
	lexemes  sqltext.Lexemes
	partners []int
	bind     engine.Binder
	probed   map[change]types.Type
}

// change replaces the lexemes from an index on.
type change struct {
	first       int
	replacement string
}

const (
	comparisons = "= <> != < <= > >= @> <@ &&"
	arithmetic  = "+ - * / %"
	textual     = "like ilike || ~ ~* !~ !~* escape zone"
)

// typeAt returns the type that one use of a parameter asks for, or the zero Type.
func (in *inference) typeAt(i int, brackets []int) (types.Type, error) {
	at := in.lexemes.At
	before, after := at(i-1), at(i+1)
	isListed := len(brackets) > 0 && before.Is("( ,") && after.Is(", )")
	switch {
	case after.Is("::"), after.Is("as") && before.Is("(") && at(i-2).Is("cast"):
		return in.typeNamedAt(i + 2), nil
	case before.Is("limit offset first next"):
		return typeOf(pgtype.Int8OID), nil
	case before.Is("=>") && at(i-2).Is("secs"): // These are the named arguments of make_interval.
		return typeOf(pgtype.Float8OID), nil
	case before.Is("=>"):
		return typeOf(pgtype.Int4OID), nil
	case before.Is(textual), after.Is(textual), before.Is("select ,") && !isListed && after.Is("as , from"):
		return types.Text, nil
	case before.Is("select") && after.Class == 0:
		return types.Text, nil
	case before.Is("* / %"), before.Is(arithmetic) && !after.Is("* / %"):
		return in.operandType(i, before)
	case after.Is(arithmetic):
		return in.operandType(i, after)
	case before.Is(comparisons): // An equality would cast the value.
		return in.probe(i-1, i, "<"+misfit)
	case after.Is(comparisons):
		return in.probe(i, i+1, misfit+"<")
	case isListed:
		return in.listedType(i, brackets[len(brackets)-1])
	}
	return in.probe(i, i, misfit)
}

// typeNamedAt returns text for a name that it does not know, since the cast then reads the text.
func (in *inference) typeNamedAt(start int) types.Type {
	const longestName = 4 // timestamp with time zone
	found, end := types.Text, start
	var words []string
	for i := start; len(words) < longestName && in.lexemes.At(i).Name() != ""; i++ {
		words = append(words, in.lexemes[i].Name())
		if in.lexemes.At(i+1).Is("(") && in.partners[i+1] > i { // a length or a precision
			i = in.partners[i+1]
		}
		if t, ok := types.ByName(strings.Join(words, " ")); ok {
			found, end = t, i+1
		}
	}

	if in.lexemes.At(end).Is("[") {
		return found.Array()
	}
	return found
}

// listedType handles a parameter that is an item in brackets, as in x IN ($1, $2) and x = ANY($1).
func (in *inference) listedType(i, opening int) (types.Type, error) {
	closing := in.partners[opening]
	word, operator := in.lexemes.At(opening-1), in.lexemes.At(opening-2)
	switch {
	case word.Is("in") && operator.Is("not"):
		return in.probe(opening-2, closing, "<"+misfit)
	case word.Is("in"):
		return in.probe(opening-1, closing, "<"+misfit)
	case word.Is("any all some") && operator.Is(comparisons):
		t, err := in.probe(opening-2, closing, "<"+misfit)
		if t.OID == 0 {
			t = types.Text
		}
		return t.Array(), err
	case word.Is("any all some"):
		return types.Text.Array(), nil
	}
	return in.itemType(i, opening)
}

// operandType probes with //, which the dialect does not replace.
func (in *inference) operandType(i int, operator sqltext.Lexeme) (other types.Type, err error) {
	if operator.Start < in.lexemes[i].Start {
		other, err = in.probe(i-1, i, "//"+misfit)
	} else {
		other, err = in.probe(i, i+1, misfit+"//")
	}

	switch {
	case other.OID == pgtype.IntervalOID && operator.Is("* /"):
		return typeOf(pgtype.Float8OID), err
	case other.OID == pgtype.DateOID && operator.Is("+"):
		return typeOf(pgtype.Int4OID), err
	case other.Category == 'D' && operator.Is("+"):
		return typeOf(pgtype.IntervalOID), err
	}
	return other, err
}

// probe replaces a range of lexemes, and returns the type that DuckDB's error names, or the zero Type.
func (in *inference) probe(first, last int, replacement string) (types.Type, error) {
	key := change{first, replacement}
	known, isKnown := in.probed[key]
	if isKnown || len(in.probed) >= maxProbes {
		return known, nil
	}
	in.probed[key] = known

	variant := in.query[:in.lexemes[first].Start] + " " + replacement + " " + in.query[in.lexemes[last].End:]
	translated, err := in.SQL(variant)
	if err != nil {
		return known, nil // Only the variant is at fault, since the query has been translated.
	}
	message, err := in.bind(translated.Text) // The other parameters' variables are not set yet.
	match := mismatch.FindStringSubmatch(message)
	if match == nil {
		return known, err
	}

	in.probed[key] = types.Of(strings.TrimSuffix(match[1]+match[2], "_LITERAL"))
	return in.probed[key], nil
}

func typeOf(oid uint32) types.Type {
	t, _ := types.ByOID(oid)
	return t
}
