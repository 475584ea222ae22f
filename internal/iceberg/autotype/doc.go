// Package autotype gives plain JSON the column types of a typed table: numbers, booleans, text, dates, times, structs,
// lists and maps. It deals with one top-level column at a time. Package typedcolumns names the columns and stores them.
// See docs/adr/auto-tables.md for the reasons, and docs/reference/column-types.md for the rules that users see.
//
// Each JSON value belongs to a [Family], such as the numbers. A column holds one family, and only text holds all.
//
//   - A [Reader] fills a cell from a value and a column's type, and from nothing else. It remarks on each value that
//     does not suit its place.
//   - A [Sample] sums up some values. [Rules.Create] chooses a new column from it, and [Rules.Fit] adapts an existing
//     one within its families: a struct gains fields, and a long becomes a double.
//   - A value of another family is odd, unless it is only in quotes, as "20.00" among numbers. It is null, and changes no type by itself. [Rules.Review] takes the counts of a
//     whole table. It turns a field into text if odd values are common, and back if they are rare. So the order in
//     which records arrive does not matter, except between those two thresholds.
//
// Some values say nothing about a type. Null gives a struct no field. For the others, a field is an undecided string
// until a real value comes:
//
//	values so far    column
//	"" or "N/A"      undecided
//	[] or [null]     list<undecided>
//	{} or {"a":null} map<string, undecided>
package autotype
