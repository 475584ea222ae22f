package console

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// sortKey is an item's value in a column.
type sortKey struct {
	number float64
	text   string
}

func byText(text string) sortKey { return sortKey{text: text} }

func byNumber[N int | int32 | int64 | float64](n N) sortKey { return sortKey{number: float64(n)} }

// columns are those by which a list can be sorted, by their name in the parameter sort.
type columns[T any] map[string]func(T) sortKey

// sortable adds the parameter sort, with the names of the columns.
func sortable(params []param, names string) []param {
	return append(slices.Clone(params),
		param{"sort", "string", "The column to sort by, after `-` for descending order: " + names + "."})
}

func (q *request) sortColumn() (name string, descending bool) {
	return strings.CutPrefix(q.query.Get("sort"), "-")
}

// sortedPage returns the requested page of a list in the requested order. Equal items keep their order.
func sortedPage[T any](q *request, all []T, by columns[T]) ([]T, paging, error) {
	name, descending := q.sortColumn()
	if q.query.Get("sort") == "" {
		return paginate(q, all)
	} else if by[name] == nil {
		return nil, paging{}, invalid("sort must be one of %s, optionally after -",
			strings.Join(slices.Sorted(maps.Keys(by)), ", "))
	}
	keys := make([]sortKey, len(all))
	order := make([]int, len(all))
	for i, item := range all {
		keys[i] = by[name](item)
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int {
		c := cmp.Or(cmp.Compare(keys[i].number, keys[j].number), cmp.Compare(keys[i].text, keys[j].text))
		if descending {
			c = -c
		}
		return cmp.Or(c, i-j)
	})
	order, paging, err := paginate(q, order)
	page := make([]T, len(order))
	for i, at := range order {
		page[i] = all[at]
	}
	return page, paging, err
}

// heading is a column's header, with the link that sorts by it.
type heading struct{ Title, Class, Link, Order string }

// Heading describes the header of a column. The class n marks numbers, of which the highest come first.
func (v view) Heading(column, title, class string) heading {
	h := heading{Title: title, Class: class}
	next := column
	switch cmp.Or(v.Query.Get("sort"), "name") {
	case column:
		h.Order = "ascending"
		next = "-" + column
	case "-" + column:
		h.Order = "descending"
	default:
		if slices.Contains(strings.Fields(class), "n") {
			next = "-" + column
		}
	}
	query := maps.Clone(v.Query)
	query.Del("page")
	query.Set("sort", next)
	h.Link = "?" + query.Encode()
	return h
}

// Narrowed reports whether a list is filtered or beyond its first page, so that it may be empty although there are items.
func (v view) Narrowed() bool { return v.Query.Get("q") != "" || v.Query.Has("page") }
