// Package spelling measures how alike two names are, for suggestions after a misspelling.
package spelling

// maxBytes bounds the work, which is the product of both lengths. Real names are shorter.
const maxBytes = 128

// Distance returns how many bytes must be inserted, removed or replaced to turn a into b. For a text that is too long
// to be a name, it returns the longer one's length, as if they had nothing in common.
func Distance(a, b string) int {
	if len(a) > maxBytes || len(b) > maxBytes {
		return max(len(a), len(b))
	}

	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
