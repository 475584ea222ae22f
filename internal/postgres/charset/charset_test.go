package charset

import "testing"

// test/postgres compares every byte of every encoding with PostgreSQL.

func TestNamesAreFoundInAnySpelling(t *testing.T) {
	for given, want := range map[string]string{"'utf-8'": "UTF8", "Windows-1252": "WIN1252", "ISO-8859-15": "LATIN9", "koi8-r": "KOI8R"} {
		if e := Find(given); e == nil || e.Name != want || Find(want) != e {
			t.Errorf("%s: got %+v", given, e)
		}
	}
	for _, name := range Names() {
		if Find(name).Name != name {
			t.Errorf("%s is not found", name)
		}
	}
	for _, unknown := range []string{"", "-", "SJIS", "iso8859"} {
		if e := Find(unknown); e != nil {
			t.Errorf("%q: got %s", unknown, e.Name)
		}
	}
}

func TestOnlyAMessageLosesCharacters(t *testing.T) {
	latin := Find("LATIN1")
	if got := latin.EncodeMessage("é €"); got != "\xe9 ?" {
		t.Errorf("got %q", got)
	}

	const want = `character with byte sequence 0xe2 0x82 0xac in encoding "UTF8" has no equivalent in encoding "LATIN1"`
	if _, err := latin.Encode(nil, []byte("é €")); err == nil || err.Error() != want {
		t.Errorf("got %v", err)
	}
}
