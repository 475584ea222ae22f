package l0ref

import (
	"encoding/hex"
	"errors"
	"math"
	"testing"
	"time"
)

var sample = Ref{
	Object:   Object{UploadEpoch: 1_800_001_200, ID: 0x0102030405060708, Size: 300_000},
	Position: 200_000, Length: 1200, Count: 10, MaxTimestamp: 1_800_000_300_000, CRC: 0xa1b2c3d4,
}

func TestStoredFormIsStable(t *testing.T) {
	const want = "016b49d6b00102030405060708a1b2c3d4e0a712c09a0cb0090abfee6d"
	if got := hex.EncodeToString(sample.Append(nil)); got != want {
		t.Errorf("reference %s", got)
	}
	if got := sample.Object.Name(); got != "1800001200/0102030405060708.l0" {
		t.Errorf("name %s", got)
	}
}

func TestEveryTimestampSurvivesEncoding(t *testing.T) {
	for _, ms := range []int64{math.MinInt64, -1, 0, math.MaxInt64} {
		want := sample
		want.MaxTimestamp, want.LogAppendTime = ms, ms < 0
		if got, err := Parse(want.Append(nil)); err != nil || got != want {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}

func TestDamagedReferencesAreRefused(t *testing.T) {
	good, outside := sample.Append(nil), sample
	outside.Position = outside.Object.Size
	bad := [][]byte{append([]byte{2}, good[1:]...), append(sample.Append(nil), 0), outside.Append(nil)}
	for n := range good {
		bad = append(bad, good[:n])
	}
	for _, b := range bad {
		if _, err := Parse(b); !errors.Is(err, ErrInvalid) {
			t.Errorf("%x: %v", b, err)
		}
	}
}

func TestDeadlineIsOneLengthAfterTheEpoch(t *testing.T) {
	for now, want := range map[uint64]uint64{600_000: 1_800_000, 1_199_999: 1_800_000, 1_200_000: 2_400_000} {
		if got := UploadEpochAt(now, 10*time.Minute).Deadline(); got != want {
			t.Errorf("at %d: %d, want %d", now, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		ref, err := Parse(b)
		if err != nil {
			return
		}
		encoded := ref.Append(nil)
		if again, err := Parse(encoded); err != nil || again != ref || len(encoded) > MaxSize ||
			ref.End() > ref.Object.Size {
			t.Errorf("%+v became %+v, %v", ref, again, err)
		}
	})
}
