package consumecmd

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const writeGrace = 3 * time.Second

// interruptibleWriter abandons a write that is still blocked writeGrace after ctx has ended. Otherwise no signal
// could stop a command whose reader has stalled.
type interruptibleWriter struct {
	ctx context.Context
	out io.Writer
}

func (w interruptibleWriter) Write(p []byte) (int, error) {
	var n int
	done := make(chan error, 1)
	data := bytes.Clone(p) // the write may outlive this call
	go func() {
		var err error
		n, err = w.out.Write(data)
		done <- err
	}()
	select {
	case err := <-done:
		return n, err
	case <-w.ctx.Done():
	}
	select {
	case err := <-done:
		return n, err
	case <-time.After(writeGrace):
		return 0, w.ctx.Err()
	}
}

// watchPipe calls closed when out is a pipe whose reader has exited. On an idle topic, no failed write would reveal
// that.
func watchPipe(ctx context.Context, out io.Writer, closed func()) {
	if fileType(out) != fs.ModeNamedPipe {
		return
	}
	pipe := []unix.PollFd{{Fd: int32(out.(*os.File).Fd()), Events: unix.POLLOUT}}
	for ; ctx.Err() == nil; time.Sleep(250 * time.Millisecond) {
		if _, err := unix.Poll(pipe, 0); err == nil && pipe[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0 {
			closed()
			return
		}
	}
}

// fileType returns fs.ModeIrregular for a writer that is not a file.
func fileType(out io.Writer) fs.FileMode {
	if f, ok := out.(*os.File); ok {
		if info, err := f.Stat(); err == nil {
			return info.Mode().Type()
		}
	}
	return fs.ModeIrregular
}
