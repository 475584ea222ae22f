// Package version knows the version of this program.
package version

import (
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
)

// Release is the version of the next or this release.
const Release = "0.9.0"

// Line is the output of korvet version.
func Line() string {
	return fmt.Sprintf("korvet %s %s %s/%s\n", String(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// pseudoVersion matches the end of the version that `go install MODULE@COMMIT` records, and captures the commit.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// String is the release and, where the build knows it, the commit.
func String() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Release
	}
	if match := pseudoVersion.FindStringSubmatch(info.Main.Version); match != nil {
		return Release + "+" + match[1]
	}

	v := Release
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision" && len(s.Value) >= 12:
			v += "+" + s.Value[:12]
		case s.Key == "vcs.modified" && s.Value == "true":
			v += ".dirty"
		}
	}
	return v
}
