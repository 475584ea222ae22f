package console

import (
	"bytes"
	"cmp"
	"html/template"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/config/endpoint"
	"github.com/korvet-io/korvet/internal/schema/registry"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/acl"
	"github.com/korvet-io/korvet/internal/web"
)

// page renders the result of an operation with the template of its name.
type page struct {
	path, name, section string
	operation
}

func pages() []page {
	return []page{
		{"/{$}", "overview", "Overview", returning(getCluster)},
		{"/topics", "topics", "Topics", returning(listTopics)},
		{"/topics/{topic}", "topic", "Topics", returning(topicPage)},
		{"/topics/{topic}/messages", "messages", "Topics", returning(messagesPage)},
		{"/topics/{topic}/groups", "consumers", "Topics", returning(listConsumers)},
		{"/topics/{topic}/settings", "settings", "Topics", returning(settingsPage)},
		{"/topics/{topic}/table", "table", "Topics", returning(tablePage)},
		{"/groups", "groups", "Groups", returning(listGroups)},
		{"/groups/{group}", "group", "Groups", returning(groupPage)},
		{"/tables", "tables", "Tables", returning(listTables)},
		{"/tables/{topic}", "table", "Tables", returning(tablePage)},
		{"/views", "views", "Views", returning(viewsPage)},
		{"/views/{view}", "view", "Views", returning(viewPage)},
		{"/sql", "sql", "SQL", returning(sqlPage)},
		{"/sql/queries", "queries", "SQL", returning(listQueries)},
		{"/brokers", "brokers", "Brokers", returning(listBrokers)},
		{"/brokers/{broker}", "broker", "Brokers", returning(getBroker)},
		{"/transactions", "transactions", "Transactions", returning(listTransactions)},
		{"/users", "users", "Security", returning(listUsers)},
		{"/account", "account", "Your account", returning(accountPage)},
		{"/acls", "acls", "Security", returning(listACLs)},
		{"/acls/check", "access", "Security", returning(accessPage)},
		{"/quotas", "quotas", "Security", returning(listQuotas)},
		// The registry's REST API has /schemas and /subjects.
		{"/registry", "subjects", "Schemas", returning(listSubjects)},
		{"/registry/{subject}", "subject", "Schemas", returning(getSubject)},
	}
}

func parseTemplates() map[string]*template.Template {
	layout := template.Must(template.New("layout.html").Funcs(templateFuncs()).ParseFS(files, "templates/layout.html",
		"templates/parts.html", "templates/parts_admin.html", "templates/parts_schemas.html"))
	all := map[string]*template.Template{}
	for _, p := range append(pages(), page{name: "error"}, page{name: "login"}) {
		all[p.name] = template.Must(template.Must(layout.Clone()).ParseFS(files, "templates/"+p.name+".html"))
	}
	return all
}

// view is the argument of a template.
type view struct {
	Page, Section, Title, Version string
	Registry, Session             bool
	User                          security.Principal
	Query                         url.Values
	Data                          any
	access                        acl.Access
}

// Can reports whether the user may perform an action on the page's topic, view, group or subject. It only decides which
// controls are shown.
func (v view) Can(action string) bool {
	resource := acl.Topic
	if v.Page == "group" {
		resource = acl.Group
	}
	switch action {
	case "see the cluster":
		return v.access.Allows(acl.Describe, acl.Cluster, acl.ClusterName)
	case "write any":
		return v.access.AllowsAny(acl.Write, acl.Topic)
	case "alter the cluster":
		return v.access.Allows(acl.Alter, acl.Cluster, acl.ClusterName)
	case "see the cluster's settings":
		return v.access.Allows(acl.DescribeConfigs, acl.Cluster, acl.ClusterName)
	case "configure the cluster":
		return v.access.Allows(acl.AlterConfigs, acl.Cluster, acl.ClusterName)
	case "see transactions":
		return v.access.AllowsAny(acl.Describe, acl.TransactionalID)
	case "create":
		return v.access.Allows(acl.Create, acl.Cluster, acl.ClusterName) || v.access.AllowsAny(acl.Create, resource)
	}
	operations := map[string]acl.Operation{
		"read": acl.Read, "write": acl.Write, "delete": acl.Delete, "alter": acl.Alter,
		"see settings": acl.DescribeConfigs, "configure": acl.AlterConfigs,
	}
	if v.Page == "subject" {
		return registry.Allows(v.access, registry.Action(operations[action]), v.Title)
	}
	return v.access.Allows(operations[action], resource, v.Title)
}

func (c *Console) newView(r *http.Request, name, section string) view {
	return view{Page: name, Section: section, Version: c.opt.Version, Registry: c.opt.Registry,
		User: security.CallerFrom(r.Context()).Principal, Session: web.HasSession(r.Context()), Query: r.URL.Query()}
}

func (c *Console) servePage(p page) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		v := c.newView(r, p.name, p.section)
		v.Title = cmp.Or(r.PathValue("topic"), r.PathValue("view"), groupName(r), nameInPath(r, "subject"), p.section)
		data, err := c.run(w, r, operation{run: func(q *request) (any, error) {
			v.access = q.access
			return p.run(q)
		}})
		if p.name == "overview" && !v.Can("see the cluster") {
			redirect(w, r, "/topics")
			return
		}
		status := http.StatusOK
		v.Data = data
		if err != nil {
			e := describeError(err)
			v.Page, v.Data = "error", e
			status = e.Code
		}
		c.render(w, r, status, v)
	}
}

// serveUnknown responds to an address that nothing serves. A program may be a client of the schema registry, which has
// the same root, so it gets that error format.
func (c *Console) serveUnknown(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet || strings.Contains(r.Header.Get("Accept"), "json") {
		writeJSON(w, http.StatusNotFound, map[string]any{"error_code": 404, "message": "HTTP 404 Not Found"})
		return
	}
	c.guard(c.serveNotFound)(w, r)
}

func (c *Console) serveNotFound(w http.ResponseWriter, r *http.Request) {
	v := c.newView(r, "error", "")
	v.Title = "Page not found"
	v.Data = &apiError{Code: http.StatusNotFound, Message: "there is no page at " + r.URL.Path}
	v.access, _ = c.opt.Access(r.Context()) // it only selects the links
	c.render(w, r, http.StatusNotFound, v)
}

func (c *Console) render(w http.ResponseWriter, r *http.Request, status int, v view) {
	prefix, valid := endpoint.Prefix(r)
	if !valid {
		http.Error(w, invalidPrefix, http.StatusBadRequest)
		return
	}

	var html bytes.Buffer
	if err := c.templates[v.Page].Execute(&html, v); err != nil {
		c.opt.Log.Error("cannot render a console page", "page", v.Page, "error", err)
		http.Error(w, "the page cannot be rendered: see the broker's log", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(belowPrefix(html.Bytes(), prefix)) // the client may be gone
}

type pager struct {
	First, Last, Total int
	Previous, Next     string // empty if there is no such page
}

// Pager returns the links to the neighbouring pages of a list.
func (v view) Pager(p paging) pager {
	link := func(page int) string {
		if page < 1 || (page-1)*p.Size >= p.Total {
			return ""
		}
		query := maps.Clone(v.Query)
		query.Set("page", strconv.Itoa(page))
		return "?" + query.Encode()
	}
	lastPage := (p.Total + p.Size - 1) / p.Size
	return pager{(p.Page-1)*p.Size + 1, min(p.Total, p.Page*p.Size), p.Total, link(min(p.Page-1, lastPage)),
		link(p.Page + 1)}
}
