package topicconfig

// HistoryValues is the setting that drops the raw values of the rows that have left a topic's log.
const HistoryValues = "remote.storage.iceberg.history.values"

// The values of HistoryValues.
const (
	KeepValues = "keep"
	DropValues = "drop"
)

// DropsValues reports whether the table's history loses the raw values that its columns hold. That is never inherited.
func (e *Effective) DropsValues() bool {
	return e.wantsDrop && e.KeepsHistory && e.whyValuesStay() == ""
}

// whyValuesStay says why no row of the topic could do without its value, or returns "".
func (e *Effective) whyValuesStay() string {
	switch format := e.ColumnFormat(); {
	case format.RawValues:
		return "it needs typed columns, from " + valueFormat + "=auto"
	case format.Debezium:
		return "it cannot be combined with " + valueUnwrap + "=debezium, whose columns lack before and source"
	case e.TableSubjects(Subjects{}).Value.Name != "":
		return "it cannot be combined with " + ValueSubject + ", whose later versions may read a value differently"
	}
	return ""
}

// checkHistoryValues refuses a change after which HistoryValues would have no effect, unless that change ends the
// history. old is nil for a new topic.
func (s *Schema) checkHistoryValues(topic string, own, old map[string]string) error {
	if _, named := own[HistoryValues]; !named {
		return nil
	}

	refuse := func(format string, args ...any) error { return s.refuse(topic, own, HistoryValues, format, args...) }

	before, after := s.Effective(topic, old), s.Effective(topic, own)
	wasIdle := before.wantsDrop && !before.DropsValues()
	switch {
	case !after.wantsDrop || after.DropsValues() || wasIdle:
		return nil
	case after.KeepsHistory:
		return refuse("%s", after.whyValuesStay())
	case !before.wantsDrop:
		return refuse("it needs a table that outlives its log: set %s", TableRetention)
	}
	return nil
}
