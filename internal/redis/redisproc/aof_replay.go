package redisproc

import (
	"bytes"
	"io/fs"
	"os"
	"time"
)

// These costs were measured on one machine. Most decisions compare them with each other, and so hold on others too.
const (
	// argumentReplayTime is what a start takes for each argument of a command. A record without a key has eight.
	argumentReplayTime = 900 * time.Nanosecond
	// byteRewriteTime is the CPU time of a rewrite for each byte of data. Compression makes it compressionCost times that.
	byteRewriteTime = 3 * time.Nanosecond
	compressionCost = 3
	// elapsedPerCost is how many times its CPU time a rewrite lasts, since it also waits for the disk.
	elapsedPerCost = 2
)

const (
	// A replayMeter reads sampleBytes of every sampleStride, which is prime so that it does not keep step with batches.
	sampleBytes  = 1 << 10
	sampleStride = 262139
	// argumentStart precedes each argument of a command.
	argumentStart = "\r\n$"
)

// replayMeter estimates the time that a start would take to replay the commands of the append-only file. It samples the
// file, because Redis's counters do not say what an adopted server, a full copy or another's rewrite has left there.
// Records that look like commands can only cause an earlier rewrite. The zero value is ready for use.
type replayMeter struct {
	files map[string]sampledFile // by path
}

// sampledFile is the result for the start of a file.
type sampledFile struct {
	identity  fs.FileInfo
	end       int64
	arguments int64 // in the samples
}

// measure reads only what was appended since the last call. What cannot be read counts as nothing until a later call,
// since a rewrite may just have removed it.
func (m *replayMeter) measure(dir string) time.Duration {
	paths, _ := commandFiles(dir)
	files := make(map[string]sampledFile, len(paths))
	var arguments int64
	for _, path := range paths {
		files[path] = m.files[path].extend(path)
		arguments += files[path].arguments
	}

	m.files = files
	return time.Duration(arguments*sampleStride/sampleBytes) * argumentReplayTime
}

// extend samples the rest of the file, or all of it if it was replaced or cut.
func (s sampledFile) extend(path string) sampledFile {
	f, err := os.Open(path)
	if err != nil {
		return sampledFile{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return sampledFile{}
	}
	if !os.SameFile(s.identity, info) || info.Size() < s.end {
		s = sampledFile{identity: info}
	}

	sample := make([]byte, sampleBytes)
	for ; s.end+sampleStride <= info.Size(); s.end += sampleStride {
		if _, err := f.ReadAt(sample, s.end); err != nil {
			break
		}
		s.arguments += int64(bytes.Count(sample, []byte(argumentStart)))
	}
	return s
}
