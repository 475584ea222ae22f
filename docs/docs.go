// Package docs puts the manual's Markdown and images into the binary. Package internal/manual reads them.
package docs

import (
	"embed"
	"io/fs"
)

//go:embed *.md */*.md */*/*.md images
var files embed.FS

// Files returns the pages and images, with paths such as guides/backup.md.
func Files() fs.FS { return files }
