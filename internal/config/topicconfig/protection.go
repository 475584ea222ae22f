package topicconfig

import (
	"errors"
	"fmt"
)

// DeletionProtection is the setting that keeps a topic, its records and its table from being deleted by a request.
const DeletionProtection = "deletion.protection.enable"

// ErrProtected refuses an operation that DeletionProtection forbids.
var ErrProtected = errors.New("the topic is protected against deletion: set " + DeletionProtection + "=false first")

// Protected reports whether a topic's overrides protect it. That is never inherited: a broker with other defaults would
// otherwise delete the topic.
func Protected(own map[string]string) bool { return own[DeletionProtection] == "true" }

// checkProtection refuses the changes that would end a protection unnoticed, or delete the table in spite of it. old is
// nil for a new topic.
func (s *Schema) checkProtection(topic string, own, old map[string]string) error {
	if !Protected(old) {
		if err := s.Require(Protection); err != nil && Protected(own) {
			return s.refuse(topic, own, DeletionProtection, "%s", err)
		}
		return nil
	}

	// AlterConfigs, and tools that reconcile topics, remove every setting that their user has not listed.
	_, isSet := own[DeletionProtection]
	switch {
	case !isSet:
		return fmt.Errorf("%s cannot be removed or omitted: keep it at true, or set it to false", DeletionProtection)
	case !Protected(own):
		return nil
	case Tiered(old) && !Tiered(own):
		return errProtectedTable
	case s.shortensHistory(topic, own, old):
		return fmt.Errorf("lowering %s deletes history, and %w", TableRetention, ErrProtected)
	}
	return nil
}

var errProtectedTable = fmt.Errorf("turning the tier off deletes the table, and %w", ErrProtected)

func (s *Schema) shortensHistory(topic string, own, old map[string]string) bool {
	if !WantsHistory(old) {
		return false
	}

	before := s.number(topic, old, TableRetention)
	after := s.number(topic, own, TableRetention)
	return after != -1 && (before == -1 || after < before)
}
