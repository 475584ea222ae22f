package rdb

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"strconv"
)

// HeaderBytes is how much of a snapshot ParseHeader needs. Even that of an empty server is longer.
const HeaderBytes = 48

var (
	magic         = regexp.MustCompile(`^(?:REDIS\d|VALKEY)\d{3}`)
	versionNumber = regexp.MustCompile(`^[0-9][0-9A-Za-z.-]*$`)
)

// ParseHeader returns the format and the writer of the snapshot that begins with head. What it cannot read stays zero.
func ParseHeader(head []byte) Server {
	signature := magic.Find(head)
	if signature == nil {
		return Server{}
	}

	digits := bytes.TrimLeftFunc(signature, func(r rune) bool { return r > '9' })
	format, _ := strconv.Atoi(string(digits)) // The pattern has checked them.
	return Server{Release: parseWriter(head[len(signature):]), Format: Format(format)}
}

// parseWriter reads a snapshot's first auxiliary field. That is the opcode 0xFA, and then a name and a value which each
// follow their length.
func parseWriter(field []byte) Release {
	value, isRedis := bytes.CutPrefix(field, []byte("\xfa\x09redis-ver"))
	value, isValkey := bytes.CutPrefix(value, []byte("\xfa\x0avalkey-ver"))
	if isRedis == isValkey || len(value) == 0 || int(value[0]) >= len(value) {
		return Release{}
	}

	version := value[1:][:value[0]]
	if !versionNumber.Match(version) {
		return Release{}
	}
	return Release{Valkey: isValkey, Version: string(version)}
}

// DumpFormat returns the format of a reply to DUMP or FUNCTION DUMP, or 0 if the reply is too short. Such a reply ends
// with the format in two bytes and a checksum in eight.
func DumpFormat(reply []byte) Format {
	const footerBytes = 10
	if len(reply) < footerBytes {
		return 0
	}
	return Format(binary.LittleEndian.Uint16(reply[len(reply)-footerBytes:]))
}
