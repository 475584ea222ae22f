// Package endpoint has the paths and headers by which query engines and korvet's commands use the HTTP port.
package endpoint

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

const (
	// Catalog is the path of the catalog that gives engines the store's own locations.
	Catalog = "/iceberg"
	// ServedCatalog is the path of the catalog whose engines read the files through the broker, whatever the store.
	ServedCatalog = Catalog + "/served"
	// RemoteCatalog is the same as ServedCatalog for a directory, and as Catalog for a bucket.
	RemoteCatalog = Catalog + "/remote"
	// Files is the path below which the tables are served. To an S3 client, its first segment is the bucket.
	Files = Catalog + "/files/"
	// Manual is the path of the manual.
	Manual = "/docs"

	// SignatureScheme begins the Authorization header of an S3 client.
	SignatureScheme = "AWS4-HMAC-SHA256 "
	// RelayHeader has the host and port of the relay of korvet sql. A proxy behind it would replace X-Forwarded-Host.
	RelayHeader = "X-Korvet-Relay"
	// StoreHeader comes with the list of namespaces, and has the scheme of the tables' store, such as file or s3.
	StoreHeader = "X-Korvet-Store"
	// CopyHeader, in a request for a copied table, asks for a version with every acknowledged record, from which a DELETE
	// is complete. In the response it is CopyComplete, or else says why a DELETE must not run.
	CopyHeader = "X-Korvet-Copy"
	// CopyComplete is a value of CopyHeader.
	CopyComplete = "complete"
	// ColumnsHeader comes with a table that the broker loads for itself, and changes whenever the table's columns may. A
	// request that repeats the current value gets the status 304.
	ColumnsHeader = "X-Korvet-Columns"
	// CauseHeader repeats why a request for a file has failed, because the response to HEAD has no body.
	CauseHeader = "X-Korvet-Cause"
)

// Catalogs returns the paths of all catalogs.
func Catalogs() []string { return []string{Catalog, ServedCatalog, RemoteCatalog} }

// IsForFiles reports whether a request is for a table's file, or is an S3 client's request for the whole bucket.
func IsForFiles(r *http.Request) bool {
	forBucket := strings.TrimSuffix(r.URL.Path, "/") == Catalog
	signed := strings.HasPrefix(r.Header.Get("Authorization"), SignatureScheme)
	return strings.HasPrefix(r.URL.Path, Files) || forBucket && signed
}

// IsProxied reports whether a proxy says that it has passed a request on.
func IsProxied(r *http.Request) bool {
	headers := []string{"Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip"}
	return slices.ContainsFunc(headers, func(name string) bool { return r.Header.Get(name) != "" })
}

var hostAndPort = regexp.MustCompile(`^([\w.-]+|\[[0-9A-Fa-f:.]+\])(:\d+)?$`)

// Origin returns the scheme and host that the client has used, before any proxy or port mapping. The client can choose
// them freely, so they must not decide what it may do.
func Origin(r *http.Request) *url.URL {
	if relay := r.Header.Get(RelayHeader); hostAndPort.MatchString(relay) {
		return &url.URL{Scheme: "http", Host: relay}
	}

	origin := &url.URL{Scheme: "http", Host: r.Host}
	if r.TLS != nil {
		origin.Scheme = "https"
	}
	if scheme := forwarded(r.Header, "proto"); scheme == "http" || scheme == "https" {
		origin.Scheme = scheme
	}
	if host := forwarded(r.Header, "host"); hostAndPort.MatchString(host) {
		origin.Host = host
	}
	return origin
}

// forwarded returns what the first proxy has put into a parameter of Forwarded (RFC 7239), or into its older header.
func forwarded(h http.Header, parameter string) string {
	var standard string
	first, _, _ := strings.Cut(h.Get("Forwarded"), ",")
	for pair := range strings.SplitSeq(first, ";") {
		name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
		if strings.EqualFold(name, parameter) {
			standard = strings.Trim(value, `"`)
		}
	}

	older, _, _ := strings.Cut(h.Get("X-Forwarded-"+parameter), ",")
	return cmp.Or(standard, strings.TrimSpace(older))
}
