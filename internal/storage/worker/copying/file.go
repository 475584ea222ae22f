package copying

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/storage/worker/lifecycle"
	"github.com/korvet-io/korvet/internal/storage/worker/tick"
)

// filePageBytes is the page size of data files, before encoding. A consumer's seek decodes at least one page.
const filePageBytes = datafile.DefaultPageBytes

// magicBytes is the length of the magic number that starts a Parquet file.
const magicBytes = 4

// copied is an uploaded data file.
type copied struct{ tables.Added }

// copyFile uploads the next records as one data file of about the target size. It returns nil if no records are left.
// With errUnreadable, it also returns a file if any records precede the unreadable one.
func (c *Copier) copyFile(ctx context.Context, table Table, r *reader, v *valueDecoder) (*copied, error) {
	first, err := r.peek()
	if first == nil || err != nil {
		return nil, err
	}
	if err := v.read(ctx, first); err != nil {
		return nil, err
	}
	t, s := r.target, c.Settings()
	f := &fileWriter{reader: r, values: v, target: s.TargetFileBytes}
	f.event = lifecycle.Event{
		State: lifecycle.CopySegmentStarted, Topic: t.Ref.Topic, TopicID: t.Ref.ID, Partition: t.Ref.Partition,
		First: first.Offset, Last: r.plan.end() - 1, Location: c.fileName(table, t, first.Offset),
		Table: table.Location(),
	}
	c.emit(ctx, t.Fence, f.event)
	began := c.now()
	read, write := io.Pipe()
	f.out = &countingWriter{to: bufio.NewWriterSize(write, 64<<10)}
	options := c.fileOptions()
	options.Typed = v.columns.begin(ctx, v, r.buffered())
	f.file = datafile.NewWriter(f.out, t.Ref.Partition, options)
	done := make(chan error, 1)
	go func() {
		err := f.write(ctx)
		_ = write.CloseWithError(err) // nil is the end of the file
		done <- err
	}()
	body := &throttledReader{ctx: ctx, copier: c, from: read}
	err = table.Put(ctx, f.event.Location, body)
	_ = read.CloseWithError(errUploadEnded)
	if failed := <-done; failed != nil && !errors.Is(failed, errUploadEnded) {
		err = failed
	}
	c.Observer.FileArchived(c.now().Sub(began), err)
	if err != nil {
		return nil, fmt.Errorf("copy to %s: %w", f.event.Location, err)
	}
	return &copied{Added: tables.Added{
		Partition: t.Ref.Partition, Location: f.event.Location, Bytes: body.bytes, Summary: f.summary, End: f.end,
		Epochs:        t.Status.Epochs,
		Transactional: r.omitted.Load(),
		Tally:         v.columns.fileTally(),
	}}, f.unreadable
}

func (c *Copier) fileOptions() datafile.Options {
	s := c.Settings()
	group := min(s.RowGroupBytes, s.TargetFileBytes)
	return datafile.Options{
		PageBytes: int(min(filePageBytes, group)), RowGroupBytes: int(group), KeyBloom: s.KeyBloom,
		CreatedBy: c.Version, Turns: c.Turns,
	}
}

// errUploadEnded stops the file's writer once the upload no longer reads from it.
var errUploadEnded = errors.New("the object store ended the upload")

// fileName returns the location of a new data file. It holds only the first offset, since the last is not known until
// the file is written.
func (c *Copier) fileName(table Table, t *tick.Target, first int64) string {
	return fmt.Sprintf("%s/data/partition=%d/%020d-%s.parquet", table.Location(), t.Ref.Partition, first, c.random())
}

// randomName returns a suffix that distinguishes two copies of the same records.
func randomName() string { return strings.ToLower(rand.Text()[:13]) }

// fileWriter writes records as a data file.
type fileWriter struct {
	reader *reader
	values *valueDecoder
	file   *datafile.Writer
	out    *countingWriter
	target int64
	event  lifecycle.Event

	summary    datafile.Summary
	end        int64 // the offset after the last one that this file covers
	raw        int64 // bytes of the records so far, before encoding
	encoded    int64 // the part of raw that is in flushed row groups
	unreadable error // why the record at end cannot be read
	split      bool  // the record at end needs a column that only the next file has
}

// write writes records until the file is full or none are left.
func (f *fileWriter) write(ctx context.Context) (err error) {
	for f.unreadable == nil && !f.split && !f.full() {
		row, err := f.reader.peek()
		if errors.Is(err, errUnreadable) {
			f.unreadable = err
			break
		}
		if err != nil {
			return err
		}
		if row == nil {
			f.end = f.reader.end
			break
		}
		if err := f.put(ctx, row); err != nil {
			return err
		}
	}
	if f.summary, err = f.file.Close(); err != nil {
		return err
	}
	return f.out.to.Flush()
}

// put writes one record.
func (f *fileWriter) put(ctx context.Context, row *datafile.Row) error {
	err := f.values.read(ctx, row)
	if errors.Is(err, errUnreadable) {
		f.unreadable, f.end = err, row.Offset
		return nil
	}
	ends := false
	if err == nil {
		ends, err = f.values.columns.split(ctx, f.values, row, f.reader.buffered())
	}
	if ends && f.raw > 0 {
		f.split, f.end = true, row.Offset
		return nil
	}
	before := f.out.bytes
	if err == nil {
		err = f.file.Write(row)
	}
	if err != nil {
		return err
	}
	f.values.columns.written()
	f.raw += int64(len(row.Key)+len(row.Value)+len(row.Headers)) + 8
	f.end = row.Offset + 1
	f.reader.advance()
	if f.out.bytes-before > magicBytes {
		f.encoded = f.raw
	}
	return nil
}

// full reports whether the file has reached its target size. It estimates the size of the buffered rows from the
// compression ratio so far.
func (f *fileWriter) full() bool {
	if f.encoded == 0 {
		return false
	}
	waiting := float64(f.raw-f.encoded) * float64(f.out.bytes) / float64(f.encoded)
	return f.out.bytes+int64(waiting) >= f.target
}

// countingWriter counts the bytes written through it.
type countingWriter struct {
	to    *bufio.Writer
	bytes int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	c.bytes += int64(n)
	return n, err
}
