package install

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// checkTimeout is generous, because macOS scans a program before its first start.
const checkTimeout = 2 * time.Minute

// Options configure Install and Download.
type Options struct {
	Dir    string
	Source Source
	// Progress receives a line that says what is going on, many times a second.
	Progress func(status string)

	wheels []wheel
}

// Install puts DuckDB into a folder, unless it works there already, and reports whether it has changed anything. Find
// sees either a complete installation or none, whatever ends the call. Concurrent calls take turns.
func Install(ctx context.Context, o Options) (_ Installation, changed bool, err error) {
	if err := checkProcessor(); err != nil {
		return Installation{}, false, err
	}

	o.wheels, err = wheelsFor(ThisSystem)
	if err != nil {
		return Installation{}, false, err
	}
	o.Dir, err = filepath.Abs(o.Dir)
	if err != nil {
		return Installation{}, false, err
	}

	changed, err = o.install(ctx)
	return at(filepath.Join(o.Dir, folderName())), changed, err
}

func (o Options) install(ctx context.Context) (changed bool, _ error) {
	if err := checkOwner(o.Dir); err != nil {
		return false, err
	}
	folder := filepath.Join(o.Dir, folderName())
	works := func() bool { return at(folder).load(ctx, extensions...) == nil }
	if works() { // This needs no right to write.
		return false, nil
	}

	work, err := o.openWorkspace(ctx)
	if err != nil {
		return false, err
	}
	defer work.close()
	if works() { // Another process has had its turn.
		return false, nil
	}

	staged := work.path("new")
	if err := o.fill(ctx, at(staged), work.path("wheel")); err != nil {
		return false, err
	}
	_ = os.Rename(folder, work.path("damaged")) // Usually there is none.
	return true, os.Rename(staged, folder)
}

// fill fetches the files of an installation, and tries them.
func (o Options) fill(ctx context.Context, staged Installation, scratch string) error {
	if err := makeDir(filepath.Dir(staged.extension(""))); err != nil {
		return err
	}

	useRepository := o.Source.Repository != ""
	for _, w := range o.wheels {
		o.report(w, 0)
		target := staged.Program
		name, isExtension := w.extension()
		if isExtension {
			target = staged.extension(name)
		}

		if isExtension && useRepository {
			if o.fetchSigned(ctx, w, staged) == nil {
				continue
			}
			useRepository = false
		}
		if err := o.fetchWheel(ctx, w, scratch); err != nil {
			return err
		}
		if err := w.unpack(scratch, target); err != nil {
			return fmt.Errorf("unpack %s: %w", w.file, err)
		}
	}

	o.Progress("checking DuckDB " + Version)
	return staged.load(ctx, extensions...)
}

// fetchSigned takes an extension from the repository. The makers may replace a file there, so it is verified by their
// signature instead of a checksum.
func (o Options) fetchSigned(ctx context.Context, w wheel, staged Installation) error {
	name, _ := w.extension()
	if err := o.fetchExtension(ctx, w, staged.extension(name)); err != nil {
		return err
	}
	return staged.load(ctx, name)
}

// load starts the shell and loads extensions, which makes it check their signatures.
func (i Installation) load(ctx context.Context, names ...string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	script := fmt.Sprintf("SET autoinstall_known_extensions = false; SET allow_community_extensions = false; "+
		"SET extension_directories = [%s]; LOAD %s;", sqltext.Literal(i.Extensions), strings.Join(names, "; LOAD "))
	cmd := exec.CommandContext(ctx, i.Program, "-no-init", "-bail", "-c", script)
	cmd.Env = []string{"HOME=" + i.Extensions}
	out, err := cmd.CombinedOutput()

	if _, started := errors.AsType[*exec.ExitError](err); started {
		return fmt.Errorf("load the extensions: %w: %s", err, strings.TrimSpace(string(out)))
	} else if err != nil {
		return fmt.Errorf("%w: DuckDB needs a folder in which programs may run, and on Linux glibc", err)
	}
	return nil
}

// Download saves the wheels for a system, such as linux/arm64, in a folder that can then be a Source.
func Download(ctx context.Context, o Options, system string) (err error) {
	o.wheels, err = wheelsFor(system)
	if err != nil {
		return err
	}
	return o.download(ctx)
}

func (o Options) download(ctx context.Context) error {
	work, err := o.openWorkspace(ctx)
	if err != nil {
		return err
	}
	defer work.close()

	for _, w := range o.wheels {
		o.report(w, 0)
		if err := o.fetchWheel(ctx, w, work.path(w.file)); err != nil {
			return err
		}
		if err := os.Rename(work.path(w.file), filepath.Join(o.Dir, w.file)); err != nil {
			return err
		}
	}
	return nil
}

// counting reports the progress of reading one wheel, or a file of about its size.
func (o Options) counting(w wheel, content io.Reader) io.Reader {
	var received int64
	return watchedReader{content, func(bytes int) {
		received += int64(bytes)
		o.report(w, received)
	}}
}

func (o Options) report(current wheel, received int64) {
	var done, total int64
	for _, w := range o.wheels {
		if w == current {
			done = total + min(received, w.size)
		}
		total += w.size
	}
	o.Progress(fmt.Sprintf("fetching DuckDB %s: %d of %d MB", Version, done>>20, total>>20))
}
