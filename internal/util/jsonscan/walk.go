package jsonscan

// The walks visit a value that is known to be valid. Their callback reads each part and returns the position after it,
// so nested values are scanned once, however deep they are.

// WalkObject calls member with the name of each member of the object that begins at text[at], and the position of its
// value. The name is nil if it is not valid UTF-8. WalkObject returns the position after the object.
func WalkObject(text []byte, at int, member func(name []byte, at int) (end int)) (end int) {
	for at = SkipSpace(text, at+1); text[at] != '}'; at = skipComma(text, at) {
		end, form := String(text, at)
		name := text[at+1 : end-1]
		if form != Plain {
			name, _ = Unquote(text[at:end])
		}

		colon := SkipSpace(text, end)
		at = member(name, SkipSpace(text, colon+1))
	}
	return at + 1
}

// WalkLast is WalkObject without the members that are Superseded. It scans the object twice.
func WalkLast(text []byte, at int, member func(name []byte, at int) (end int)) (end int) {
	superseded := Superseded(text, at)
	return WalkObject(text, at, func(name []byte, at int) int {
		if superseded[at] {
			return skipValue(text, at, 1)
		}
		return member(name, at)
	})
}

// Superseded returns the positions of an object's values whose names come again later in it. It is nil if there are none.
func Superseded(text []byte, at int) (positions map[int]bool) {
	last := map[string]int{}
	WalkObject(text, at, func(name []byte, at int) int {
		if earlier, repeated := last[string(name)]; repeated && name != nil {
			if positions == nil {
				positions = map[int]bool{}
			}
			positions[earlier] = true
		}
		last[string(name)] = at
		return skipValue(text, at, 1)
	})
	return positions
}

// WalkArray is WalkObject for the elements of an array.
func WalkArray(text []byte, at int, element func(at int) (end int)) (end int) {
	for at = SkipSpace(text, at+1); text[at] != ']'; at = skipComma(text, at) {
		at = element(at)
	}
	return at + 1
}

// skipComma returns the position of the next part, or of the closing bracket, after a part that ends at a position.
func skipComma(text []byte, at int) int {
	at = SkipSpace(text, at)
	if text[at] == ',' {
		return SkipSpace(text, at+1)
	}
	return at
}
