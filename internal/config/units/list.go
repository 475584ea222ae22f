package units

import (
	"regexp"
	"strings"
	"unicode"
)

// The prefixes of the principals that ACLs can name.
const (
	UserPrefix  = "User:"
	GroupPrefix = "Group:"
)

// IsPrincipal reports whether text is one of the prefixes and a name.
func IsPrincipal(text string) bool {
	kind, name, _ := strings.Cut(text, ":")
	return name != "" && (kind+":" == UserPrefix || kind+":" == GroupPrefix)
}

// isPadding also matches non-breaking and zero-width spaces and the byte order mark, which come with pasted text.
func isPadding(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

func isSeparator(r rune) bool { return r == ',' || r == ';' || isPadding(r) }

// Trim removes spaces and invisible characters from both ends of text.
func Trim(text string) string { return strings.TrimFunc(text, isPadding) }

// SplitList splits a list at commas, semicolons and spaces, for items that can contain none of them.
func SplitList(text string) []string { return strings.FieldsFunc(text, isSeparator) }

// SplitEach splits the lists in several values. A value without items stays, for validation to refuse.
func SplitEach(values []string, split func(string) []string) (items []string) {
	for _, value := range values {
		if parts := split(value); len(parts) > 0 {
			items = append(items, parts...)
		} else {
			items = append(items, value)
		}
	}
	return items
}

// IsSubject reports whether a name looks like the subject of a certificate, which may have commas, spaces and stars.
func IsSubject(name string) bool { return strings.Contains(name, "=") }

// PaddingWarning returns a warning about text that Trim would change, and otherwise "". It is for names and passwords,
// of which a space can be a part.
func PaddingWarning(text string) string {
	if Trim(text) == text {
		return ""
	}
	return "starts or ends with a space or an invisible character, which counts as part of it"
}

// NameWarning is like PaddingWarning, and also reports a name that is probably a list or is still in quotes.
func NameWarning(name string) string {
	switch {
	case strings.ContainsAny(name, ",;") && !IsSubject(name):
		return "is one name, although it has a comma or semicolon: give each name on its own"
	case strings.IndexAny(name, `"'“”‘’`) == 0:
		return "starts with a quotation mark, which counts as part of it"
	case strings.ContainsFunc(Trim(name), isInvisible):
		return "has an invisible character or a line break, which counts as part of it"
	}
	return PaddingWarning(name)
}

func isInvisible(r rune) bool { return r != ' ' && isPadding(r) }

// nextPrincipal matches the start of a principal within a list. Other commas and spaces belong to a name, such as the
// subject of a certificate.
var nextPrincipal = regexp.MustCompile(`[,;\s\pZ\p{Cf}]((?i:user|group)[\s\pZ]*:)`)

// SplitPrincipals splits a list of principals at the commas, semicolons or spaces before each one, and removes the
// padding around their types and names. It does not validate them.
func SplitPrincipals(list string) (principals []string) {
	for _, item := range strings.Split(nextPrincipal.ReplaceAllString(list, "\x00$1"), "\x00") {
		item = strings.TrimFunc(item, isSeparator)
		if kind, name, ok := strings.Cut(item, ":"); ok {
			item = Trim(kind) + ":" + Trim(name)
		}
		if item != "" {
			principals = append(principals, item)
		}
	}
	return principals
}

var spacedSubject = regexp.MustCompile(`^\w+=.*,[\s\pZ]+\w+=`)

// principalType matches the start of a principal.
var principalType = regexp.MustCompile(`^(?i:user|group)\s*:`)

// UserNameWarning is like NameWarning for the name of a user.
func UserNameWarning(name string) string {
	switch {
	case principalType.MatchString(name):
		return "begins with " + principalType.FindString(name) + ", which counts as part of it: a name needs no prefix"
	case name != "ANONYMOUS" && strings.EqualFold(name, "ANONYMOUS"):
		return "does not match clients without a login, which are User:ANONYMOUS"
	case spacedSubject.MatchString(name):
		return "has a space after a comma, but the subject of a client's certificate is compared without such spaces"
	case NameWarning(name) != "":
		return NameWarning(name)
	case nextPrincipal.MatchString(name):
		return "is one name, although it has several principals: give each on its own"
	case strings.Contains(name, " ") && !IsSubject(name):
		return "is one name, although it has a space: give each name on its own"
	}
	return ""
}

// PrincipalWarning returns a warning about a principal that probably matches nobody, and otherwise "".
func PrincipalWarning(principal string) string {
	if group, isGroup := strings.CutPrefix(principal, GroupPrefix); isGroup {
		if strings.Contains(group, "*") {
			return "matches only a group of exactly that name: the only wildcard is User:*"
		}
		return NameWarning(group)
	}

	name := strings.TrimPrefix(principal, UserPrefix)
	if name != "*" && strings.Contains(name, "*") && !IsSubject(name) {
		return "matches only a user of exactly that name: the only wildcard is User:*"
	}
	if prefix := principalType.FindString(name); prefix != "" {
		return "is for a user whose name begins with " + prefix + " and not for the name after that"
	}
	return UserNameWarning(name)
}
