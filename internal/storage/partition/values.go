package partition

import (
	"fmt"
	"sync"

	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/record/compress"
	"github.com/korvet-io/korvet/internal/redis/redisio"
	"github.com/korvet-io/korvet/internal/storage/dictionary"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// frames holds the compressed values of one batch, concatenated.
type frames struct {
	bytes      []byte
	ends       []int // end of each record's frame; a null or empty value takes no bytes
	plain      int   // total bytes of the uncompressed values
	dictionary *compress.Dictionary
	identity   redisio.Identity // of the Redis that assigned the dictionary's id
}

// maxPooledFrames is the largest buffer, in bytes, that is kept for the next batch.
const maxPooledFrames = 4 << 20

var framesPool = sync.Pool{New: func() any { return new(frames) }}

func (f *frames) release() {
	if cap(f.bytes) > maxPooledFrames {
		return
	}
	*f = frames{bytes: f.bytes[:0], ends: f.ends[:0]}
	framesPool.Put(f)
}

// compress compresses a batch's values. It returns nil if the topic stores them uncompressed. It runs in the producer's
// goroutine, before the partition's lock is taken.
func (s *scope) compress(b *batch.Batch, v Values) *frames {
	if v.Codec == compress.None {
		return nil
	}
	f := framesPool.Get().(*frames)
	topic := s.topicDictionaries(v)
	sampling := topic != nil && topic.Sampling()
	if topic != nil {
		f.identity = s.env.localStore.Identity()
		f.dictionary = topic.Current(f.identity)
	}
	c, r := b.Cursor(), record.Record{}
	for c.Next(&r) {
		f.bytes = v.Codec.Append(f.bytes, r.Value, f.dictionary)
		f.ends = append(f.ends, len(f.bytes))
		f.plain += len(r.Value)
		if sampling {
			sampling = topic.Sample(r.Value)
		}
	}
	if f.dictionary != nil {
		topic.Wrote(len(f.ends), f.plain, len(f.bytes))
	}
	s.env.observer.ValuesCompressed(s.ref, f.plain, len(f.bytes))
	return f
}

// topicDictionaries returns the topic's dictionaries, or nil if it uses none.
func (s *scope) topicDictionaries(v Values) *dictionary.Topic {
	if !v.Dictionary || v.Codec != compress.Zstd || s.env.dictionaries == nil {
		return nil
	}
	return s.env.dictionaries.Topic(s.ref.Topic, s.topicID)
}

// cursor iterates over a batch's records, with their values in stored form.
type cursor struct {
	batch.Cursor
	frames *frames
	record int
	at     int
}

// Next decodes the next record into r and reports whether there was one.
func (c *cursor) Next(r *record.Record) bool {
	if !c.Cursor.Next(r) {
		return false
	}
	if c.frames == nil {
		return true
	}
	end := c.frames.ends[c.record]
	if end > c.at {
		r.Value = c.frames.bytes[c.at:end]
	}
	c.record++
	c.at = end
	return true
}

func (pb *pendingBatch) cursor() cursor { return cursor{Cursor: pb.batch.Cursor(), frames: pb.frames} }

// size estimates the bytes that the batch's records take when stored.
func (pb *pendingBatch) size() int {
	if pb.singleEntry() {
		return len(pb.batch.Raw)
	}
	if pb.frames == nil {
		return pb.batch.UncompressedLen
	}
	return pb.batch.UncompressedLen - pb.frames.plain + len(pb.frames.bytes)
}

// release returns the batch's buffers to their pools. The cache and an upload in progress have their own references.
func (pb *pendingBatch) release() {
	pb.batch.Release()
	pb.opt.Buffer.Release()
	pb.opt.Buffer = nil
	if pb.frames != nil {
		pb.frames.release()
		pb.frames = nil
	}
}

// checkDictionary refuses a batch that was compressed for another Redis server, where its dictionary's id may mean a
// different dictionary. The producer's retry is compressed again. In a Cluster, ids are never reused.
func (pb *pendingBatch) checkDictionary(server redisio.Identity) error {
	f := pb.frames
	if f == nil || f.dictionary == nil {
		return nil
	}
	bothHidden := f.identity.Hidden() && server.Hidden()
	if f.identity == server || f.identity.Combined() || bothHidden {
		return nil
	}
	return fmt.Errorf("%w: the values were compressed for another redis server", ErrNotLeader)
}

// attachDictionaries adds to the append each dictionary that the group switches to, with the offset of the switch. From
// that offset the storage worker derives when an older dictionary may be removed.
//
// lastDictionary is the one that the log certainly used last, according to an accepted append of this term or of one
// that it continues. A caller that is unsure passes 0, so that the dictionary is attached again.
func (g *appendGroup) attachDictionaries(lastDictionary uint32) {
	g.dictionary = lastDictionary
	for i := range g.items {
		f := g.items[i].first.frames
		if f == nil || f.dictionary == nil || f.dictionary.ID() == g.dictionary {
			continue
		}
		g.dictionary = f.dictionary.ID()
		if d := g.attached(g.dictionary); d != nil {
			d.From = g.items[i].base
			continue
		}
		g.append.Dictionaries = append(g.append.Dictionaries, redisstream.Dictionary{
			ID: g.dictionary, Blob: f.dictionary.Blob(), From: g.items[i].base,
		})
	}
}

// attached returns the append's dictionary with this id, or nil.
func (g *appendGroup) attached(id uint32) *redisstream.Dictionary {
	for i := range g.append.Dictionaries {
		if g.append.Dictionaries[i].ID == id {
			return &g.append.Dictionaries[i]
		}
	}
	return nil
}
