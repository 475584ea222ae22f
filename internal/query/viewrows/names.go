package viewrows

func checkColumnName(name, prefix string) error { return nil }

func quoteName(name string) string { return name }
