package topicconfig

import (
	"errors"
	"fmt"
	"strconv"
)

// Create validates a new topic's settings and returns the canonical overrides to store. They always include the storage
// codec, so that a later change of the server's default does not affect the topic. The error's text is meant for the
// client.
func (s *Schema) Create(topic string, given map[string]string) (map[string]string, error) {
	own, problems := s.parseAll(given)
	if len(problems) > 0 {
		return nil, problems[0]
	}
	if _, named := own[storageCompression]; !named {
		own[storageCompression] = s.inherited(topic, s.byName[storageCompression])[0].Value
	}
	// marks the values as compressed; see Effective
	if _, named := own[storageDictionary]; !named && own[storageCompression] != "none" {
		own[storageDictionary] = strconv.FormatBool(own[storageCompression] == "zstd")
	}
	if _, named := own[remoteStorageEnable]; !named && s.wantsRemote(topic, own) {
		own[remoteStorageEnable] = "true"
	}
	s.enableTierIfShared(topic, own, s.value(topic, own, storageLayout))
	s.defaultTargetLag(topic, own, nil)
	s.defaultColumnPrefix(topic, own, nil)
	follows := s.defaultTableRetention(topic, own, nil, given)
	s.pinProtectedRetention(topic, own, nil)
	recordPins(own, given, follows)
	if err := s.checkConsistency(topic, own, nil); err != nil {
		return own, err
	}
	return own, s.checkEffect(topic, own, nil, true)
}

// defaultTargetLag stores the default target lag for a topic that becomes tiered, unless it has a target lag or
// segment.ms already. Topics that were tiered before the setting existed are left alone. A change that omits the
// setting restores the default, because AlterConfigs replaces all of a topic's settings.
func (s *Schema) defaultTargetLag(topic string, own, old map[string]string) {
	_, had := old[targetLagMs]
	if s.flag(topic, own, remoteStorageEnable) && (had || !s.flag(topic, old, remoteStorageEnable)) &&
		!s.isSet(topic, own, segmentMs) && !s.isSet(topic, own, targetLagMs) {
		own[targetLagMs] = defaultTargetLagMs
	}
}

// wantsRemote reports whether a pattern enables the remote tier for a new topic, and the topic can be tiered.
func (s *Schema) wantsRemote(topic string, own map[string]string) bool {
	return s.inherited(topic, s.byName[remoteStorageEnable])[0].Value == "true" && !Internal(topic)
}

// Alter validates a change of a topic's overrides from old to wanted, and returns the overrides to store. wanted is the
// complete set: omitted settings revert to their defaults, except that pinned and CreationOnly settings keep their
// values.
func (s *Schema) Alter(topic string, old, wanted map[string]string) (map[string]string, error) {
	alter := s.alter
	if Overflowed(old) {
		alter = s.alterOverflowed
	}

	own, err := alter(topic, old, wanted)
	if err != nil {
		return own, err
	}
	return own, s.checkEffect(topic, own, old, false)
}

// alter is Alter for a topic that has not overflowed, without the check that new values take effect.
func (s *Schema) alter(topic string, old, wanted map[string]string) (map[string]string, error) {
	wanted, _ = SplitPins(wanted)
	own, problems := s.parseAll(wanted)
	if len(problems) > 0 {
		return nil, problems[0]
	}
	if err := s.checkMirrorChange(topic, own, old); err != nil {
		return nil, err
	}
	for i := range s.settings {
		setting := &s.settings[i]
		if !setting.CreationOnly {
			continue
		}
		before := s.value(topic, old, setting.Name)
		if v, ok := own[setting.Name]; ok && v != before {
			return nil, fmt.Errorf("%s cannot be altered after topic creation", setting.Name)
		}
		if v, ok := old[setting.Name]; ok {
			own[setting.Name] = v
		}
	}
	s.keepPins(topic, own, old)
	requested := own[storageLayout]
	if s.flag(topic, old, remoteStorageEnable) { // an inherited layout keeps the tier on, but does not turn it on
		requested = s.value(topic, own, storageLayout)
	}
	s.enableTierIfShared(topic, own, requested)
	s.defaultTargetLag(topic, own, old)
	s.defaultColumnPrefix(topic, own, old)
	follows := s.defaultTableRetention(topic, own, old, wanted)
	s.pinProtectedRetention(topic, own, old)
	recordPins(own, wanted, follows)
	return own, s.checkConsistency(topic, own, old)
}

// checkConsistency checks settings against each other. old is nil for a new topic.
func (s *Schema) checkConsistency(topic string, own, old map[string]string) error {
	low, high := s.number(topic, own, minCompactionLagMs), s.number(topic, own, maxCompactionLagMs)
	if low > high {
		return fmt.Errorf("conflict topic config setting %s (%d) > %s (%d)",
			minCompactionLagMs, low, maxCompactionLagMs, high)
	}
	if s.flag(topic, own, storageDictionary) && s.value(topic, own, storageCompression) != "zstd" {
		return fmt.Errorf("%s needs %s=zstd", storageDictionary, storageCompression)
	}
	if err := s.checkProtection(topic, own, old); err != nil {
		return err
	}
	if err := checkOmitted(own, old); err != nil {
		return err
	}
	if err := s.checkView(topic, own); err != nil {
		return err
	}
	if err := s.checkDeclaredTypes(topic, own); err != nil {
		return err
	}
	if err := s.checkSubjects(topic, own); err != nil {
		return err
	}
	if err := s.checkClustering(topic, own); err != nil {
		return err
	}
	if err := s.checkLayout(topic, own); err != nil {
		return err
	}
	if err := s.checkHistory(topic, own, old); err != nil {
		return err
	}
	if err := s.checkHistoryValues(topic, own, old); err != nil {
		return err
	}
	if s.flag(topic, own, remoteStorageEnable) {
		return s.checkTiered(topic, own)
	}
	if old != nil && s.flag(topic, old, remoteStorageEnable) && !s.flag(topic, own, remoteDeleteOnDisable) {
		//lint:ignore ST1005 Kafka's text, shown to clients unchanged
		return errors.New("It is invalid to disable remote storage without deleting remote data. " +
			"If you want to keep the remote data and turn to read only, please set " +
			"`remote.storage.enable=true,remote.log.copy.disable=true`. " +
			"If you want to disable remote storage and delete all remote data, please set " +
			"`remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	}
	return nil
}

// checkOmitted refuses a change that merely leaves out a setting which the table would go on using. Clients would then
// be told the wrong prefix. The registry would no longer protect a subject's versions, and erasure would no longer decode
// the records.
func checkOmitted(own, old map[string]string) error {
	for _, name := range []string{KeySubject, ValueSubject, ColumnPrefixName} {
		if _, isSet := own[name]; !isSet && old[name] != "" {
			return fmt.Errorf("%s cannot be removed or omitted: keep it at %s, or set it to an empty value", name, old[name])
		}
	}
	return nil
}

// checkTiered checks a tiered topic (KIP-405, KIP-950, KIP-1241), in the same order as Kafka.
func (s *Schema) checkTiered(topic string, own map[string]string) error {
	if !s.remote {
		return errors.New("Tiered Storage functionality is disabled in the broker. Topic cannot be configured with " +
			"remote log storage. (korvet.storage.remote.path is not set.)")
	}
	if Internal(topic) {
		return fmt.Errorf("topic %s cannot be configured with remote log storage: it is internal", topic)
	}
	if err := s.checkCompactedTier(topic, own); err != nil {
		return err
	}
	if err := s.checkRetention(topic, own); err != nil {
		return err
	}
	for _, c := range retentions {
		if err := s.checkCopyLag(topic, own, c); err != nil {
			return err
		}
	}
	if !s.flag(topic, own, remoteCopyDisable) {
		return nil
	}
	for _, c := range retentions {
		if l := s.number(topic, own, c.local); l != -2 && l != s.number(topic, own, c.total) {
			//lint:ignore ST1005 Kafka's text, shown to clients unchanged
			return fmt.Errorf("When `%s` is set to true, the `%s` and `%s` must be set to the identical value "+
				"because there will be no more logs copied to the remote storage.", remoteCopyDisable, c.local, c.total)
		}
	}
	return nil
}

// retentions groups the related retention settings, in the order in which they are checked.
var retentions = []struct{ local, total, lag string }{
	{localRetentionBytes, retentionBytes, remoteCopyLagBytes},
	{localRetentionMs, retentionMs, remoteCopyLagMs},
}

// checkRetention checks that local retention does not exceed total retention.
func (s *Schema) checkRetention(topic string, own map[string]string) error {
	for _, c := range retentions {
		l, t := s.number(topic, own, c.local), s.number(topic, own, c.total)
		switch {
		case t < 0 || l == -2:
		case l == -1:
			return s.refuse(topic, own, c.local, "Value must not be -1 as %s value is set as %d.", c.total, t)
		case l > t:
			return s.refuse(topic, own, c.local, "Value must not be more than %s property value: %d", c.total, t)
		}
	}
	return nil
}

func (s *Schema) checkCopyLag(topic string, own map[string]string, c struct{ local, total, lag string }) error {
	l := s.number(topic, own, c.local)
	if l == -2 {
		l = s.number(topic, own, c.total)
	}
	if lag := s.number(topic, own, c.lag); lag > 0 && l >= 0 && lag > l {
		return s.refuse(topic, own, c.lag, "Value must not exceed %s (effective value: %d)", c.local, l)
	}
	return nil
}

func (s *Schema) refuse(topic string, own map[string]string, name, format string, args ...any) error {
	return &InvalidError{Name: name, Value: s.value(topic, own, name), Reason: fmt.Sprintf(format, args...)}
}
