package rows

import (
	"bytes"
	"io"
	"time"
)

const (
	sampleBytes = 1 << 20
	// samplePatience ends the sample of a slow stream, whose rows should not wait for later ones.
	samplePatience = time.Second
)

// pendingRead is a read that runs in the background. As an io.Reader, it yields that read's bytes and then the rest of
// the input.
type pendingRead struct {
	in   io.Reader
	done chan struct{}
	data []byte
	err  error
}

func startRead(in io.Reader, buffer []byte) *pendingRead {
	r := &pendingRead{in: in, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		n, err := in.Read(buffer)
		r.data = buffer[:n]
		r.err = err
	}()
	return r
}

func (r *pendingRead) Read(p []byte) (int, error) {
	<-r.done
	if len(r.data) > 0 {
		n := copy(p, r.data)
		r.data = r.data[n:]
		return n, nil
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.in.Read(p)
}

// takeSample returns the first lines of the input, and a reader of the whole input. It waits for at least minLines.
func takeSample(in io.Reader, minLines int) (sample []byte, whole io.Reader) {
	var head []byte
	var timeout <-chan time.Time
	buffer := make([]byte, 64<<10)
	for len(head) < sampleBytes {
		read := startRead(in, buffer[:min(len(buffer), sampleBytes-len(head))])
		select {
		case <-timeout:
			return completeLines(head), io.MultiReader(bytes.NewReader(head), read)
		case <-read.done:
		}

		head = append(head, read.data...)
		if read.err != nil {
			read.data = nil
			return head, io.MultiReader(bytes.NewReader(head), read)
		}

		minLines -= bytes.Count(read.data, []byte("\n"))
		if timeout == nil && minLines <= 0 {
			timeout = time.After(samplePatience)
		}
	}
	return completeLines(head), io.MultiReader(bytes.NewReader(head), in)
}

func completeLines(text []byte) []byte { return text[:bytes.LastIndexByte(text, '\n')+1] }
