package restcatalog

import (
	"slices"
	"strconv"
)

// page sorts names and returns those that a list request asks for. next is the token of the following page, or nil. A
// token is the last name of the previous page, and is empty for the first. A request without one gets all names,
// whatever its pageSize (Iceberg REST specification, "PageToken").
func (q *call) page(names []string) (page []string, next *string, err error) {
	query := q.r.URL.Query()
	size := len(names)
	if text := query.Get("pageSize"); text != "" {
		size, err = strconv.Atoi(text)
		if err != nil || size < 1 {
			return nil, nil, badRequest("pageSize must be a number above 0")
		}
	}

	slices.Sort(names)
	if !query.Has("pageToken") {
		return names, nil, nil
	}

	after := query.Get("pageToken")
	names = slices.DeleteFunc(names, func(name string) bool { return name <= after })
	if len(names) <= size {
		return names, nil, nil
	}
	return names[:size], &names[size-1], nil
}
