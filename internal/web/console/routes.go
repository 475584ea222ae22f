package console

import (
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
)

// route is an operation of the API. openapi.yaml is generated from the routes by `go test -update`.
type route struct {
	method, path, id, summary string
	operation
	params []param // of the query; others are refused
}

type param struct{ name, kind, doc string }

type operation struct {
	run          func(*request) (any, error)
	body, result reflect.Type
	media        string // if set, run reads records and writes a response of this type itself, unless it fails
	anonymous    bool   // see the function of this name
	lookup       bool   // see lookingUp
	takesEvents  bool   // the body is JSON of any shape; run needs no Kafka client, and is limited by memory alone
}

const (
	mediaLines = "application/x-ndjson" // one result on each line
	mediaBytes = "application/octet-stream"
	// mediaResult is for the result of a query, which is JSON or CSV. The engine limits the time and number of queries.
	mediaResult = "text/csv"
)

func streaming[R any](media string, f func(*request) error) operation {
	return operation{media: media, result: reflect.TypeFor[R](),
		run: func(q *request) (any, error) { return nil, f(q) }}
}

func returning[R any](f func(*request) (R, error)) operation {
	return operation{result: reflect.TypeFor[R](), run: func(q *request) (any, error) { return f(q) }}
}

func accepting[B, R any](f func(*request, B) (R, error)) operation {
	return operation{body: reflect.TypeFor[B](), result: reflect.TypeFor[R](), run: func(q *request) (any, error) {
		var body B
		if err := q.decodeBody(&body); err != nil {
			return nil, err
		}
		return f(q, body)
	}}
}

func routes() []route {
	paged := []param{{"page", "integer", "The page, from 1."},
		{"page_size", "integer", "Items on a page: 50 by default, at most 500."}}
	list := append([]param{{"q", "string", "Text that names must contain, in any case."}}, paged...)
	group := []param{{"name", "string", "The group's name if the path has `-`, for names such as `..`."}}
	subject := subjectParams()[:1]
	groupOrder := sortable(list, "name, state, type, members or lag")
	read := streaming[messageEvent](mediaLines, readMessages)
	resume := streaming[messageEvent](mediaLines, resumeMessages)
	resume.body = reflect.TypeFor[resumeRequest]()
	return slices.Concat([]route{
		{"POST", "/session", "logIn", "Start a browser's session, whose cookie then authenticates its requests",
			anonymous(accepting(logIn)), nil},
		{"DELETE", "/session", "logOut", "End the session", anonymous(returning(logOut)), nil},
		{"GET", "/cluster", "getCluster", "Brokers, Redis, storage workers and five minutes of traffic",
			returning(getCluster), nil},
		{"GET", "/topics", "listTopics", "List topics", returning(listTopics), topicListParams(list)},
		{"POST", "/topics", "createTopic", "Create a topic", accepting(createTopic), nil},
		{"GET", "/topics/{topic}", "getTopic", "A topic and a page of its partitions, with their offsets in each tier",
			returning(getTopic), paged},
		{"PATCH", "/topics/{topic}", "alterTopic", "Add partitions or a table, or change settings; null restores a default",
			accepting(alterTopic), nil},
		{"DELETE", "/topics/{topic}", "deleteTopic", "Delete a topic with its records and table",
			returning(deleteTopic), nil},
		{"GET", "/topics/{topic}/traffic", "getTraffic", "Up to five minutes of a topic's traffic",
			returning(getTraffic), nil},
		{"GET", "/topics/{topic}/settings", "getSettings", "A topic's effective settings",
			returning(getSettings), list[:1]},
		{"POST", "/settings/preview", "previewSettings",
			"How topic settings would be read, and the records they would delete",
			accepting(previewSettings), nil},
		{"GET", "/topics/{topic}/groups", "listConsumers", "The groups with offsets in a topic, and their lag in it",
			returning(listConsumers), groupOrder},
		{"GET", "/topics/{topic}/schemas", "getTopicSchemas", "The subjects of a topic's keys and values, with templates",
			returning(getTopicSchemas), nil},
		{"GET", "/topics/{topic}/messages", "readMessages",
			"Read or search records; the last line has `done` or `error`", read, messageParams()},
		{"POST", "/topics/{topic}/messages", "produce",
			"Produce a record; an encoding is base64, hex or, for text, absent", accepting(produce), nil},
		{"POST", "/topics/{topic}/messages/read", "resumeMessages",
			"Read records with `at` in the body, for a cursor too long for a URL", resume, messageParams()},
		{"GET", "/topics/{topic}/messages/{partition}/{offset}", "downloadValue",
			"The whole value of a record, committed or not", streaming[[]byte](mediaBytes, downloadValue), nil},
		{"GET", "/topics/{topic}/messages/{partition}/{offset}/record", "getRecord",
			"A whole record, committed or not", streaming[message]("application/json", getRecord), nil},
		{"POST", "/topics/{topic}/messages/{partition}/{offset}/produce", "produceAgain",
			"Produce a record's key, value and headers again, byte for byte", accepting(produceAgain), nil},
		{"DELETE", "/topics/{topic}/messages", "emptyTopic", "Delete all records of a topic", returning(emptyTopic), nil},
		{"GET", "/groups", "listGroups", "List consumer groups with their lag", returning(listGroups), groupOrder},
		{"GET", "/groups/{group}", "getGroup", "A group, its members and a page of its offsets", returning(getGroup),
			sortable(slices.Concat(group, paged), "name (the topic), client, partition or lag")},
		{"GET", "/groups/{group}/lag", "getLag", "Up to five minutes of a group's lag, since the caller first asked",
			returning(getLag), group},
		{"DELETE", "/groups/{group}", "deleteGroup", "Delete a group without members", returning(deleteGroup), group},
		{"POST", "/groups/{group}/reset", "resetOffsets", "Preview or, with `execute`, commit new offsets",
			accepting(resetOffsets), group},
		{"GET", "/tables", "listTables", "List Iceberg tables", returning(listTables),
			sortable(list, "name, topic, lag, rows, size, files or updated")},
		{"GET", "/tables/{topic}", "getTable", "A topic's table, its columns and a page of its snapshots",
			returning(getTable), paged},
		{"GET", "/tables/{topic}/columns", "getColumns", "The columns of a live table", returning(getColumns), nil},
		{"GET", "/tables/{topic}/rows", "getRows", "The newest rows of a live table, as text",
			streaming[tableRows]("application/json", getRows),
			[]param{{"limit", "integer", "20 by default, at most 100."}}},
		{"GET", "/subjects", "listSubjects", "List the schema registry's subjects", returning(listSubjects),
			sortable(list, "name, type, compatibility, versions or id")},
		{"GET", "/subjects/{subject}", "getSubject", "A page of a subject's versions, and the diff between two",
			returning(getSubject), slices.Concat(subjectParams(), paged)},
		{"DELETE", "/subjects/{subject}", "deleteSchemas", "Delete a subject or one of its versions",
			returning(deleteSchemas), deleteSchemaParams()},
		{"POST", "/subjects/{subject}/versions", "registerSchema", "Add a schema to a subject",
			accepting(registerSchema), subject},
		{"POST", "/subjects/{subject}/check", "checkSchema", "Whether a schema is compatible with a subject",
			accepting(checkSchema), subject},
		{"PUT", "/subjects/{subject}/compatibility", "setCompatibility", "Set a subject's compatibility level",
			accepting(setCompatibility), subject},
		{"DELETE", "/subjects/{subject}/compatibility", "resetCompatibility",
			"Remove a subject's own level, with its other settings", returning(resetCompatibility), subject},
		{"PUT", "/compatibility", "setGlobalCompatibility", "Set the level of the subjects that have none",
			accepting(setGlobalCompatibility), nil},
	}, keyRoutes(), eventRoutes(), sqlRoutes(), viewRoutes(), adminRoutes(list))
}

func (c *Console) serveAPI(route route) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := route.checkQuery(r.URL.RawQuery); err != nil {
			writeError(w, err)
		} else if result, err := c.run(w, r, route.operation); err != nil {
			writeError(w, err)
		} else if route.media == "" {
			writeJSON(w, http.StatusOK, result)
		}
	}
}

// serveNoRoute responds to an unknown path, or to a method other than the allowed ones.
func serveNoRoute(allowed []string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusNotFound
		if len(allowed) > 0 {
			status = http.StatusMethodNotAllowed
			w.Header().Set("Allow", strings.Join(allowed, ", "))
		}
		writeError(w, failure(status, "there is no route %s %s: see %s/openapi.yaml", r.Method, r.URL.Path, apiPrefix))
	}
}

func (r route) checkQuery(raw string) error {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return invalid("read the query: %v", err)
	}
	for name := range query {
		if !slices.ContainsFunc(r.params, func(p param) bool { return p.name == name }) {
			return invalid("unknown parameter %q: see %s/openapi.yaml", name, apiPrefix)
		}
	}
	return nil
}
