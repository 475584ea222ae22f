package translate

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// signatures has the types of the arguments of the functions that often get a parameter. A probe cannot find them, since
// most of these functions have several forms or are macros. The last type repeats, and any is left to a probe.
var signatures = map[string]string{
	"lower upper trim btrim ltrim rtrim length md5 concat concat_ws replace strpos starts_with to_date": "text",
	"regexp_replace regexp_match regexp_matches string_to_array":                                        "text",
	"date_trunc date_part timezone":                               "text any text",
	"to_char string_agg array_to_string":                          "any text",
	"split_part":                                                  "text text int4",
	"left right substr substring lpad rpad repeat":                "text int4 any",
	"round trunc lag lead nth_value":                              "any int4 any",
	"ntile make_date":                                             "int4",
	"percentile_cont percentile_disc to_timestamp power sqrt abs": "float8 any",
	"width_bucket":                                                "float8 float8 float8 int4",
	"date_bin":                                                    "interval any",
}

// argumentType returns the type of a function's argument, of which the first is 0, or the zero Type.
func argumentType(function string, position int) types.Type {
	for names, signature := range signatures {
		if function != "" && strings.Contains(" "+names+" ", " "+function+" ") {
			arguments := strings.Fields(signature)
			t, _ := types.ByName(arguments[min(position, len(arguments)-1)])
			return t
		}
	}
	return types.Type{}
}

// itemsOf returns the indexes of the brackets and commas that separate the items of a short list. For a long one, it
// returns nil, so that the work for a list's parameters is not quadratic.
func (in *inference) itemsOf(opening int) []int {
	const maxItems = 16
	separators := []int{opening}
	for i := opening + 1; i < in.partners[opening] && len(separators) <= maxItems; i = max(i, in.partners[i]) + 1 {
		if in.lexemes[i].Is(",") {
			separators = append(separators, i)
		}
	}

	if len(separators) > maxItems {
		return nil
	}
	return append(separators, in.partners[opening])
}

// itemType handles the arguments of functions, and rows as in (started, id) > ($1, $2).
func (in *inference) itemType(i, opening int) (types.Type, error) {
	before := in.lexemes.At(opening - 1)
	position := slices.Index(in.itemsOf(opening), i-1)
	if position < 0 {
		return in.probe(i, i, misfit)
	}
	function := before.Name()
	if function == "to_timestamp" && len(in.itemsOf(opening)) > 2 { // With a template, it reads text.
		function = "to_date"
	}
	if t := argumentType(function, position); t.OID != 0 {
		return t, nil
	}

	if before.Is(comparisons) && in.lexemes.At(opening-2).Is(")") && in.partners[opening-2] >= 0 {
		other := in.itemsOf(in.partners[opening-2])
		isRow := len(other) > 2 && len(other) == len(in.itemsOf(opening))
		if isRow {
			item := in.query[in.lexemes[other[position]].End:in.lexemes[other[position+1]].Start]
			return in.probe(other[0], in.partners[opening], "("+item+") <"+misfit)
		}
	}
	return in.probe(i, i, misfit)
}
