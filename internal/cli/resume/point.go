// Package resume lets korvet produce continue an input after a failure, without duplicates or gaps. Records are
// numbered from 1 in the input's order. See docs/adr/loading-files.md.
package resume

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
)

// maxFileBytes is far above the size of a Point, which lists only the records that were in flight.
const maxFileBytes = 64 << 20

// Point says which records of an input are stored: the first Records, except the Missing and perhaps the Unknown ones.
// Partitions acknowledge records independently, so a number alone cannot always say that.
type Point struct {
	Topic   string    `json:"topic"`
	Records int64     `json:"records"`
	Missing []int64   `json:"missing,omitempty"` // ascending
	Unknown []Unknown `json:"unknown,omitempty"` // ascending
	// Offsets has the lowest offset that an unknown record can have in each partition. The default is 0.
	Offsets map[int32]int64 `json:"offsets,omitempty"`
}

// Unknown is a record that was neither acknowledged nor refused.
type Unknown struct {
	Number    int64  `json:"number"`
	Timestamp int64  `json:"timestamp"` // ms
	Digest    uint64 `json:"digest"`
}

// Load reads the result of Save. An empty argument is the start of the input.
func Load(argument, topic string) (Point, error) {
	records, err := strconv.ParseUint(argument, 10, 63)
	if err == nil || argument == "" {
		return Point{Topic: topic, Records: int64(records)}, nil
	}

	file, err := os.Open(argument)
	if err != nil {
		return Point{}, err
	}
	defer file.Close()

	var p Point
	err = json.NewDecoder(io.LimitReader(file, maxFileBytes)).Decode(&p)
	switch {
	case err != nil, p.Topic == "", p.Records < 1, !slices.IsSorted(p.Missing):
		return Point{}, fmt.Errorf("%s is not a file that korvet produce wrote after a failure", argument)
	case p.Topic != topic:
		return Point{}, fmt.Errorf("%s is for the topic %s", argument, p.Topic)
	}
	return p, nil
}

// Save returns the number of stored records if they are the first of the input. Otherwise it writes the point to a new
// file in a directory, which is the temporary one if dir is empty, and returns the file's path.
func (p *Point) Save(dir string) (argument string, _ error) {
	if p.Prefix() == p.Records {
		return strconv.FormatInt(p.Records, 10), nil
	}

	file, err := os.CreateTemp(dir, "korvet-resume-*.json")
	if err != nil {
		return "", err
	}
	err = json.NewEncoder(file).Encode(p)
	return file.Name(), errors.Join(err, file.Close())
}

// Prefix counts the records before the first that may not be stored.
func (p *Point) Prefix() int64 {
	prefix := p.Records
	if len(p.Missing) > 0 {
		prefix = p.Missing[0] - 1
	}
	if len(p.Unknown) > 0 {
		prefix = min(prefix, p.Unknown[0].Number-1)
	}
	return prefix
}

// Has reports whether a record is stored. The point must have no unknown records.
func (p *Point) Has(number int64) bool {
	_, missing := slices.BinarySearch(p.Missing, number)
	return number <= p.Records && !missing
}

// ResendUnknown counts all unknown records as missing.
func (p *Point) ResendUnknown() {
	for _, u := range p.Unknown {
		p.Missing = append(p.Missing, u.Number)
	}
	slices.Sort(p.Missing)
	p.Unknown = nil
}
