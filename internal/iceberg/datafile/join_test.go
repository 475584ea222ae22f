package datafile

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
)

func joinOptions() Options {
	return Options{
		PageBytes: 600, RowGroupBytes: 1000, KeyBloom: true, CreatedBy: "test",
		Typed: []Column{
			{ID: 11, Name: "n", Kind: Long},
			{ID: 12, Name: "repeats", Kind: List, Fields: []Column{{ID: 13, Name: "element", Kind: Long}}},
		},
	}
}

// joinRows returns rows of which four fill a row group. Their lists get a dictionary.
func joinRows(n int) []Row {
	rows := make([]Row, n)
	for i := range rows {
		rows[i].Offset = int64(i)
		rows[i].LogAppendTime = i%7 > 2
		rows[i].Key = []byte{byte(i)}
		rows[i].Value = bytes.Repeat([]byte{byte(i)}, 250)
		repeats := slices.Repeat([]Cell{{Valid: true, Int: int64(i)}}, 16)
		rows[i].Cells = []Cell{{Valid: i%5 > 1, Int: int64(i)}, {Valid: true, Items: repeats}}
	}
	return rows
}

func join(o Options, rowsEach int64, files ...[]byte) ([]byte, error) {
	var out bytes.Buffer
	j := NewJoiner(&out, o)
	for _, data := range files {
		if err := j.Add(context.Background(), &memory{data: data}, int64(len(data)), rowsEach); err != nil {
			return nil, err
		}
	}
	err := j.Close(&Summary{})
	return out.Bytes(), err
}

func TestAJoinedFileEqualsOneThatWasWrittenWhole(t *testing.T) {
	for _, each := range []int{4, 400} { // the larger files' indexes begin before their tails
		rows := joinRows(3 * each)
		var files [][]byte
		for part := range slices.Chunk(rows, each) {
			files = append(files, write(t, joinOptions(), part).data)
		}

		got, err := join(joinOptions(), int64(each), files...)
		if want := write(t, joinOptions(), rows).data; err != nil || !bytes.Equal(got, want) {
			t.Errorf("files of %d rows: %d bytes differ from the %d wanted, error %v", each, len(got), len(want), err)
		}
	}
}

func TestFilesOfAnotherKindAreNotJoined(t *testing.T) {
	file := write(t, joinOptions(), joinRows(4)).data
	for name, change := range map[string]func(*Options){
		"version": func(o *Options) { o.CreatedBy = "later" },
		"filter":  func(o *Options) { o.KeyBloom = false },
		"columns": func(o *Options) { o.Typed = nil },
		"type":    func(o *Options) { o.Typed[0].Kind = Timestamp },
		"id":      func(o *Options) { o.Typed[0].ID++ },
	} {
		o := joinOptions()
		change(&o)
		if _, err := join(o, 4, file); !errors.Is(err, ErrUnjoinable) {
			t.Errorf("another %s: error %v", name, err)
		}
	}
	if _, err := join(joinOptions(), 5, file); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a missing row: error %v", err)
	}
}

// joinDamaged checks that a file is refused, or else keeps none of its neighbours from being opened.
func joinDamaged(t *testing.T, data []byte) {
	t.Helper()
	joined, err := join(joinOptions(), 4, data)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrUnjoinable) {
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	open(t, &memory{data: joined})
}

func TestDamageDoesNotSpreadInAJoin(t *testing.T) {
	file := write(t, joinOptions(), joinRows(4)).data
	for at := range file {
		for _, mask := range []byte{1 << (at % 8), 0xf0} {
			data := bytes.Clone(file)
			data[at] ^= mask
			joinDamaged(t, data)
		}
	}
}

func FuzzJoin(f *testing.F) {
	f.Add(write(f, joinOptions(), joinRows(4)).data)
	f.Fuzz(joinDamaged)
}
