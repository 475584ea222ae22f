package redisproc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/redis/rdb"
)

// ForeignFiles is an append-only file that the installed server cannot load because a newer one has written it, or
// because one of the two is Redis and the other Valkey.
type ForeignFiles struct {
	Path              string
	writer, installed rdb.Release
}

// Problem names both servers.
func (f *ForeignFiles) Problem() string {
	return fmt.Sprintf("the append-only file was written by %v, in a format that the installed %v cannot load",
		f.writer, f.installed)
}

// Cure says what the operator of a single machine, or of a replicated cluster's member, can do.
func (f *ForeignFiles) Cure(member bool) string {
	cure := fmt.Sprintf("install %v or a later release, and start again", f.writer)
	if member {
		cure += fmt.Sprintf(". Or, if the other members have a primary from which %v can copy, move %s away "+
			"and start again", f.installed, f.Path)
	}
	return cure + "; see 'korvet docs guides/upgrading-redis'"
}

func (p *Process) foreignError(f *ForeignFiles) error {
	return fmt.Errorf("start redis in %s: %s. No data is lost: %s", p.dir, f.Problem(), f.Cure(p.opt.Detached))
}

// FindForeignFiles returns the files that have kept a server binary from starting in a directory, or nil.
func FindForeignFiles(ctx context.Context, binary, dir string) *ForeignFiles {
	if childAlive(dir) {
		return nil
	}
	return findForeignFiles(ctx, binary, dir, logTail(dir))
}

// findForeignFiles compares a directory's files with a server binary. A binary does not tell which formats it loads, so
// most cases need log, the end of the log of a failed start. Two are certain without it: Redis 6.2 ignores the folder
// that later versions write and would start empty, and only Valkey 9 and later recognize Valkey's own format.
func findForeignFiles(ctx context.Context, binary, dir, log string) *ForeignFiles {
	writer := baseHeader(dir)
	if !writer.Known() {
		return nil
	}
	installed := releaseOf(ctx, binary)
	olderOrOther := installed.Valkey != writer.Valkey || installed.Before(writer.Version)
	if installed.Version == "" || !olderOrOther {
		return nil
	}

	_, err := os.Stat(filepath.Join(dir, singleAOF))
	ignored := installed.Before("7.0") && err != nil
	unrecognized := writer.Format >= rdb.FirstValkey && (!installed.Valkey || installed.Before("9.0"))
	refused := strings.Contains(log, "Can't handle RDB format version")
	if !ignored && !unrecognized && !refused {
		return nil
	}
	return &ForeignFiles{Path: aofPath(dir), writer: writer.Release, installed: installed}
}

// baseHeader describes the server that has written the folder of the append-only file. It is zero without a manifest.
func baseHeader(dir string) rdb.Server {
	bases, err := manifestFiles(dir, baseFile)
	if err != nil || len(bases) == 0 {
		return rdb.Server{}
	}

	// Until its first rewrite, a later version keeps the file of Redis 6.2 as the base, under its old name.
	if filepath.Base(bases[0]) == singleAOF {
		return rdb.Server{Release: rdb.Release{Version: "7.0"}, Format: rdb.Redis6}
	}
	return fileHeader(bases[0])
}

func fileHeader(path string) rdb.Server {
	f, err := os.Open(path)
	if err != nil {
		return rdb.Server{} // Redis reports a lost file.
	}
	defer f.Close()

	head, _ := io.ReadAll(io.LimitReader(f, rdb.HeaderBytes)) // Redis reports an unreadable file.
	return rdb.ParseHeader(head)
}

// ExplainSnapshot describes the failure of Start on a Snapshot whose files are known to be intact. The advice for a
// broker's own files does not apply to it.
func ExplainSnapshot(ctx context.Context, failure error, binary, dir string) error {
	bases, _ := manifestFiles(dir, baseFile) // An RDB file has no manifest until a server has seen it.
	writer := fileHeader(append(bases, filepath.Join(dir, singleAOF))[0]).Release
	installed := releaseOf(ctx, binary)

	damage, refused := errors.AsType[*damageError](failure)
	foreign := findForeignFiles(ctx, binary, dir, logTail(dir)) != nil
	switch {
	case foreign, refused && (installed.Valkey != writer.Valkey || installed.Before(writer.Version)):
		return fmt.Errorf("the installed %v cannot load the snapshot: install %v or a later release, and repeat the command",
			installed, writer)
	case refused:
		return fmt.Errorf("the installed %v cannot load the snapshot: %s", installed, damage.problem)
	}
	return fmt.Errorf("load the snapshot: %w", failure)
}

// versionLine matches the output of --version, which names Redis only if the server is not Valkey.
var versionLine = regexp.MustCompile(`(?i)(Redis )?server v=(\S+)`)

// releaseOf asks a server binary for its version. The result is zero if it does not tell.
func releaseOf(ctx context.Context, binary string) rdb.Release {
	out, _ := exec.CommandContext(ctx, binary, "--version").Output() // The start reports a binary that cannot run.
	match := versionLine.FindStringSubmatch(string(out))
	if match == nil {
		return rdb.Release{}
	}
	return rdb.Release{Valkey: match[1] == "", Version: match[2]}
}
