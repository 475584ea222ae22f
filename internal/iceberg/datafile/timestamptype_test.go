package datafile

import (
	"errors"
	"slices"
	"testing"
)

func TestOnlyAValidListOfKorvetGivesTimestampTypes(t *testing.T) {
	const korvet = "korvet version test"
	for _, c := range []struct {
		createdBy, text string
		want            appendTimeRows
		err             error
	}{
		{korvet, "[[0,3],[5,10]]", appendTimeRows{{0, 3}, {5, 10}}, nil},
		{"parquet-cpp-arrow", "[[0,3],[5,99]]", nil, nil},
		{korvet, "[[0,3],[5,11]]", nil, ErrCorrupt},
		{korvet, "[[0,3],[2,4]]", nil, ErrCorrupt},
		{korvet, "[[-1,3]]", nil, ErrCorrupt},
		{korvet, "[[3,3]]", nil, ErrCorrupt},
		{korvet, "[[0,3", nil, ErrCorrupt},
	} {
		f := footer{rows: 10, createdBy: c.createdBy, appendTimeText: []byte(c.text)}
		if got, err := f.appendTimeRows(); !slices.Equal(got, c.want) || !errors.Is(err, c.err) {
			t.Errorf("%s by %s: got %v, %v", c.text, c.createdBy, got, err)
		}
	}
}
