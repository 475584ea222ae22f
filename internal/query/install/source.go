package install

import (
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/net/html"
)

const (
	publicIndex      = "https://pypi.org/simple"
	publicRepository = "https://extensions.duckdb.org"

	// A download ends when nothing has arrived for this long. A mirror may fetch a whole file before it answers, whereas
	// the index can stand in for the repository.
	indexPatience      = 2 * time.Minute
	repositoryPatience = 15 * time.Second

	maxPageBytes = 16 << 20
)

// ErrUnreachable is wrapped by the error of a download that got no response.
var ErrUnreachable = errors.New("cannot reach")

// Source says where the files come from. Downloads use the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY select.
type Source struct {
	Folder     string // has the wheels; if it is set, nothing is downloaded
	Index      string // the URL of a Python package index, as in PEP 503
	Repository string // the URL of a repository of extensions, which is tried first; may be empty
}

// Online returns a package index alone, or the public addresses if index is empty.
func Online(index string) Source {
	if index == "" {
		return Source{Index: publicIndex, Repository: publicRepository}
	}
	return Source{Index: index}
}

// fetchWheel saves a wheel and verifies it.
func (o Options) fetchWheel(ctx context.Context, w wheel, target string) error {
	save := func(content io.Reader) error { return w.save(target, o.counting(w, content)) }
	if o.Source.Folder != "" {
		return readWheel(filepath.Join(o.Source.Folder, w.file), save)
	}

	index, err := url.Parse(o.Source.Index)
	if err != nil || index.Host == "" { // The error would quote a password.
		return errors.New("the package index must be a URL such as " + publicIndex)
	}

	var link *url.URL
	page := index.JoinPath(strings.ReplaceAll(w.module(), "_", "-") + "/")
	err = get(ctx, page.String(), indexPatience, func(final *url.URL, body io.Reader) (err error) {
		link, err = findLink(final, body, w.file)
		return err
	})
	if err != nil {
		return err
	}

	if link.Scheme == index.Scheme && link.Host == index.Host {
		link.User = cmp.Or(link.User, index.User)
	}
	return get(ctx, link.String(), indexPatience, func(_ *url.URL, body io.Reader) error { return save(body) })
}

func readWheel(path string, use func(io.Reader) error) error {
	file, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("%w: get it with `korvet duckdb download --platform %s FOLDER`", err, ThisSystem)
	}
	defer file.Close()

	if err := use(file); err != nil {
		return fmt.Errorf("copy %s: %w", path, err)
	}
	return nil
}

// findLink returns the address of a file on a project's page.
func findLink(base *url.URL, page io.Reader, file string) (*url.URL, error) {
	tokens := html.NewTokenizer(io.LimitReader(page, maxPageBytes))
	for tokens.Next() != html.ErrorToken {
		for _, attribute := range tokens.Token().Attr {
			link, err := base.Parse(attribute.Val)
			if attribute.Key == "href" && err == nil && path.Base(link.Path) == file {
				return link, nil
			}
		}
	}

	if err := tokens.Err(); !errors.Is(err, io.EOF) {
		return nil, err
	}
	return nil, errors.New("the index does not list " + file)
}

// fetchExtension saves the repository's copy of a wheel's extension, unverified.
func (o Options) fetchExtension(ctx context.Context, w wheel, target string) error {
	address := fmt.Sprintf("%s/v%s/%s/%s.gz", o.Source.Repository, Version, platform(), filepath.Base(target))
	return get(ctx, address, repositoryPatience, func(_ *url.URL, body io.Reader) error {
		content, err := gzip.NewReader(o.counting(w, io.LimitReader(body, maxFileBytes)))
		if err != nil {
			return err
		}
		return writeFile(target, content, 0o755)
	})
}

// get passes a response's body to use, with its address after any redirects. Its errors name only the host, because the
// rest of an address may be secret.
func get(ctx context.Context, address string, patience time.Duration, use func(*url.URL, io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(patience, func() { cancel(fmt.Errorf("nothing has arrived for %v", patience)) })
	defer stall.Stop()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "text/html, */*;q=0.1")
	request.Header.Set("Accept-Encoding", "identity")

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		// Only the cause's text is kept, because commands take a network error for a problem of the cluster.
		return fmt.Errorf("%w %s: %s", ErrUnreachable, request.URL.Host, errors.Unwrap(err).Error())
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s responded with status %d", request.URL.Host, response.StatusCode)
	}

	body := watchedReader{response.Body, func(int) { stall.Reset(patience) }}
	if err := use(response.Request.URL, body); err != nil {
		return fmt.Errorf("download from %s: %w", request.URL.Host, err)
	}
	return nil
}

// watchedReader reports the length of each read.
type watchedReader struct {
	source io.Reader
	read   func(bytes int)
}

func (w watchedReader) Read(p []byte) (int, error) {
	n, err := w.source.Read(p)
	w.read(n)
	return n, err
}
