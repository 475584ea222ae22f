package builtin

func init() { registerTypes(textBehaviors, textCasts) }

func textBehaviors() map[string]behavior {
	plain := behavior{read: func(e *Env, text string) (string, error) { return e.Quote(text), nil }, parse: SQL("$1"), print: SQL("$1")}
	return map[string]behavior{"text": plain, "varchar": plain, "bpchar": plain, "name": plain, "char": plain}
}

func textCasts() []CastEntry {
	return []CastEntry{
		{"text varchar bpchar", "text varchar bpchar name", Implicit, SQL("$1")},
		{"name char", "text", Implicit, SQL("$1")},
	}
}
