package group

import (
	"encoding/binary"
	"hash/fnv"
	"regexp"
	"regexp/syntax"
)

// topicRegexp is a regular expression that members subscribe to. It must match a topic's whole name (KIP-848; RE2
// syntax).
type topicRegexp struct {
	re      *regexp.Regexp
	img     uint64 // version of the Image that topics was computed from
	matched bool   // whether topics has been computed
	topics  []string
}

// maxRegexp bounds both the length of an expression in bytes and the number of instructions that it compiles to,
// because a short one such as (a{1000}){1000} can expand greatly. Memory and matching time grow with both.
const maxRegexp = 16 << 10

// maxClasses bounds the runes in all character classes of an expression. A Unicode script's class has a few hundred.
const maxClasses = 8 * maxRegexp

// regexpSize estimates the instructions that an expression compiles to, and counts the runes in its classes. It stops
// early once a limit is exceeded.
func regexpSize(re *syntax.Regexp) (steps, classes int) {
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune), 0
	case syntax.OpCharClass:
		return 1, len(re.Rune)
	}
	steps = 1
	for _, sub := range re.Sub {
		s, c := regexpSize(sub)
		steps, classes = steps+s, classes+c
		if steps > maxRegexp || classes > maxClasses {
			return steps, classes
		}
	}
	if re.Op == syntax.OpRepeat {
		steps *= max(re.Min, re.Max, 1)
	}
	return steps, classes
}

// addRegexp compiles an expression and caches it in the group.
func (s *subscriptions) addRegexp(text string) error {
	if text == "" || s.regexps[text] != nil {
		return nil
	}
	r, err := compileTopics(text)
	if err != nil {
		return err
	}
	s.regexps[text] = r
	return nil
}

func compileTopics(text string) (*topicRegexp, error) {
	if len(text) > maxRegexp {
		return nil, ErrInvalidRegexp
	}
	// Parse the text alone first: the enclosing parentheses could make an invalid one such as "a)(b" valid.
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, ErrInvalidRegexp
	}
	if steps, classes := regexpSize(tree); steps > maxRegexp || classes > maxClasses {
		return nil, ErrInvalidRegexp
	}
	re, err := regexp.Compile(`\A(?:` + text + `)\z`)
	if err != nil {
		return nil, ErrInvalidRegexp
	}
	return &topicRegexp{re: re}, nil
}

// pruneRegexps removes the expressions that no member uses.
func (s *subscriptions) pruneRegexps() {
	if len(s.regexps) == 0 {
		return
	}
	used := make(map[string]bool, len(s.regexps))
	for _, m := range s.members {
		used[m.regexp] = true
	}
	for text := range s.regexps {
		if !used[text] {
			delete(s.regexps, text)
		}
	}
}

// matched lists the topics that match an expression in the latest view, sorted by name.
func (s *subscriptions) matched(text string) []string {
	r := s.regexps[text]
	if r == nil {
		return nil
	}
	if version := s.img.Version(); !r.matched || r.img != version {
		r.topics = nil
		for _, t := range s.img.All() {
			if r.re.MatchString(t.Name) {
				r.topics = append(r.topics, t.Name)
			}
		}
		r.img, r.matched = version, true
	}
	return r.topics
}

// hashTopic hashes a topic's name, id and partition count.
func hashTopic(t Topic) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(t.ID[:])
	_, _ = h.Write(binary.BigEndian.AppendUint32(nil, uint32(t.Partitions)))
	_, _ = h.Write([]byte(t.Name))
	return h.Sum64()
}
