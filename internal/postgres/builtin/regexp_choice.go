package builtin

import (
	"fmt"
	"regexp/syntax"
	"slices"
	"unicode"
)

// Of the matches at one place, RE2 takes the first in the order of the pattern's choices. PostgreSQL takes the longest,
// or the shortest if the first quantifier is lazy. This file finds the patterns for which that is the same.

var errChoice = Unsupported("this regular expression, since it can match in several ways").
	WithHint("Put longer alternatives first, and do not mix lazy quantifiers with greedy ones.")

// checkChoice fails if RE2 could find another match than PostgreSQL, or other groups in it.
func (e expression) checkChoice(usesGroups bool) error {
	if !e.choosesAlike(e.tree) || (usesGroups && !e.dividesAlike(e.tree)) {
		return errChoice
	}
	return nil
}

func (e expression) choosesAlike(tree *syntax.Regexp) bool {
	if !contains(tree, isLazy) {
		return firstMatchIs(longest, tree)
	}

	// Alternatives are greedy, and the tree does not show where they were.
	if e.hasChoice {
		return firstMatchIs(longest, tree) && firstMatchIs(shortest, tree)
	}
	if isLazy(firstQuantifier(tree)) {
		return firstMatchIs(shortest, tree)
	}
	return firstMatchIs(longest, tree)
}

// dividesAlike checks each group and each run of atoms between them, since PostgreSQL gives these their texts one by one.
func (e expression) dividesAlike(tree *syntax.Regexp) bool {
	switch {
	case !contains(tree, isGroup):
		return true
	case tree.Op == syntax.OpConcat:
		return !slices.ContainsFunc(runsOf(tree), func(run *syntax.Regexp) bool { return !e.choosesAlike(run) || !e.dividesAlike(run) })
	case tree.Op == syntax.OpQuest && shortestMatch(tree.Sub[0]) == 0:
		return false
	case isQuantifier(tree) && tree.Op != syntax.OpQuest:
		// The repetitions must be evident, and none may leave a group of an earlier one behind.
		body := tree.Sub[0]
		isEvident := shortestMatch(body) > 0 && firstMatchIs(longest, body) && firstMatchIs(shortest, body)
		return isEvident && isGroup(body) && !contains(body.Sub[0], isGroup)
	}
	return !slices.ContainsFunc(tree.Sub, func(sub *syntax.Regexp) bool { return !e.dividesAlike(sub) })
}

// runsOf divides a concatenation at its groups and lazy atoms.
func runsOf(concatenation *syntax.Regexp) (runs []*syntax.Regexp) {
	var run *syntax.Regexp
	for _, atom := range concatenation.Sub {
		switch {
		case contains(atom, isGroup) || contains(atom, isLazy):
			runs = append(runs, atom)
			run = nil
		case run == nil:
			run = &syntax.Regexp{Op: syntax.OpConcat, Sub: []*syntax.Regexp{atom}}
			runs = append(runs, run)
		default:
			run.Sub = append(run.Sub, atom)
		}
	}
	return runs
}

func contains(tree *syntax.Regexp, is func(*syntax.Regexp) bool) bool {
	return is(tree) || slices.ContainsFunc(tree.Sub, func(sub *syntax.Regexp) bool { return contains(sub, is) })
}

func isGroup(tree *syntax.Regexp) bool { return tree.Op == syntax.OpCapture }

func isQuantifier(tree *syntax.Regexp) bool {
	return slices.Contains([]syntax.Op{syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat}, tree.Op)
}

func isLazy(tree *syntax.Regexp) bool { return isQuantifier(tree) && tree.Flags&syntax.NonGreedy != 0 }

// firstQuantifier returns the first that has a choice of counts, or else the tree.
func firstQuantifier(tree *syntax.Regexp) *syntax.Regexp {
	hasChoice := func(t *syntax.Regexp) bool { return isQuantifier(t) && (t.Op != syntax.OpRepeat || t.Min != t.Max) }
	for _, sub := range tree.Sub {
		if !hasChoice(tree) && contains(sub, hasChoice) {
			return firstQuantifier(sub)
		}
	}
	return tree
}

// shortestMatch returns 0 if a pattern may match the empty text, and otherwise more.
func shortestMatch(tree *syntax.Regexp) (length int) {
	switch tree.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return 1
	case syntax.OpStar, syntax.OpQuest:
		return 0
	case syntax.OpRepeat:
		return min(tree.Min, shortestMatch(tree.Sub[0]))
	case syntax.OpAlternate:
		length = 1
		for _, sub := range tree.Sub {
			length = min(length, shortestMatch(sub))
		}
		return length
	}

	for _, sub := range tree.Sub {
		length += shortestMatch(sub)
	}
	return length
}

type preference int

const (
	longest preference = iota
	shortest
)

// search is the state of a matcher that has read some text.
type search struct {
	threads    []uint32 // instructions, in the order of RE2's choices
	live       int      // RE2 has dropped the threads from here on, since an earlier one has matched.
	hasMatched bool
	previous   rune
}

// maxSearchSteps bounds the work for one pattern, which is refused beyond it.
const maxSearchSteps = 2_000_000

// firstMatchIs reports whether RE2's match has a preference in every text. It visits all states of the matcher.
func firstMatchIs(wanted preference, tree *syntax.Regexp) bool {
	program, err := syntax.Compile(tree.Simplify())
	if err != nil || len(program.Inst) > maxSearchSteps/1000 {
		return false
	}

	var pending []search
	for _, previous := range contexts {
		pending = append(pending, search{threads: []uint32{uint32(program.Start)}, live: 1, previous: previous})
	}
	alphabet := alphabetOf(program)
	isSeen := map[string]bool{}
	for ; len(pending) > 0; pending = pending[1:] {
		for _, char := range alphabet {
			next, agrees := pending[0].step(program, char, wanted)
			if !agrees || len(isSeen)*len(alphabet)*len(program.Inst) > maxSearchSteps {
				return false
			}
			if key := fmt.Sprint(next); !isSeen[key] && len(next.threads) > 0 {
				isSeen[key] = true
				pending = append(pending, next)
			}
		}
	}
	return true
}

// contexts has a character of each kind that anchors tell apart. -1 is an end of the text.
var contexts = []rune{-1, '\n', 'a', ' '}

func contextOf(char rune) rune {
	switch {
	case char == -1, char == '\n':
		return char
	case syntax.IsWordChar(char):
		return 'a'
	}
	return ' '
}

// alphabetOf returns one character for each set of those that a program treats alike.
func alphabetOf(program *syntax.Prog) (alphabet []rune) {
	candidates := slices.Clone(contexts)
	for _, instruction := range program.Inst {
		for _, char := range instruction.Rune {
			candidates = append(candidates, char, char+1, unicode.SimpleFold(char))
		}
	}
	slices.Sort(candidates)

	isSeen := map[string]bool{}
	for _, char := range slices.Compact(candidates) {
		kind := []byte{byte(contextOf(char))}
		for i := range program.Inst {
			if instruction := &program.Inst[i]; len(instruction.Rune) > 0 && instruction.MatchRune(char) {
				kind = append(kind, byte(i), byte(i>>8))
			}
		}
		if !isSeen[string(kind)] {
			isSeen[string(kind)] = true
			alphabet = append(alphabet, char)
		}
	}
	return alphabet
}

// step reads a character. It disagrees if a match ends before that which only RE2 or only PostgreSQL would take.
func (s search) step(program *syntax.Prog, char rune, wanted preference) (next search, agrees bool) {
	next = search{hasMatched: s.hasMatched, previous: contextOf(char)}
	isVisited := make([]bool, len(program.Inst))
	isLive := true
	agrees = true

	var follow func(pc uint32)
	follow = func(pc uint32) {
		if isVisited[pc] {
			return
		}
		isVisited[pc] = true

		switch instruction := &program.Inst[pc]; instruction.Op {
		case syntax.InstAlt, syntax.InstAltMatch:
			follow(instruction.Out)
			follow(instruction.Arg)
		case syntax.InstCapture, syntax.InstNop:
			follow(instruction.Out)
		case syntax.InstEmptyWidth:
			if instruction.MatchEmptyWidth(s.previous, char) {
				follow(instruction.Out)
			}
		case syntax.InstMatch:
			agrees = (wanted == longest && isLive) || (wanted == shortest && !(isLive && s.hasMatched))
			next.hasMatched = true
			isLive = false
		default:
			if char >= 0 && instruction.MatchRune(char) {
				next.threads = append(next.threads, instruction.Out)
			}
			if isLive {
				next.live = len(next.threads)
			}
		}
	}

	for i, pc := range s.threads {
		isLive = isLive && i < s.live
		follow(pc)
	}
	return next, agrees
}
