package topicconfig

import (
	"errors"
	"fmt"
)

// maxTopicName is the longest topic name, in characters.
const maxTopicName = 249

// CheckName applies Kafka's rules for topic names.
func CheckName(name string) error {
	switch {
	case name == "":
		return errors.New("the empty string is not allowed")
	case name == "." || name == "..":
		return errors.New("'.' or '..' is not allowed")
	case len(name) > maxTopicName:
		return fmt.Errorf("the length of '%.20s...' is longer than the max allowed length %d", name, maxTopicName)
	}

	for i := range len(name) {
		if !isTopicChar(name[i]) {
			return fmt.Errorf("'%s' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'", name)
		}
	}
	return nil
}

func isTopicChar(c byte) bool {
	lower := c >= 'a' && c <= 'z'
	upper := c >= 'A' && c <= 'Z'
	digit := c >= '0' && c <= '9'
	return lower || upper || digit || c == '.' || c == '_' || c == '-'
}
