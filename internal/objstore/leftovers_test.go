package objstore_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore"
)

func TestABucketsEarlierVersionsAndUploadsAreLeftovers(t *testing.T) {
	store := fakeS3(t, func(r *http.Request, _ []byte) string {
		query := r.URL.Query()
		if query.Has("uploads") && query.Get("prefix") != "" { // as MinIO responds
			return `<ListMultipartUploadsResult/>`
		}
		if query.Has("versions") && query.Get("prefix") != "table/" {
			t.Errorf("requested %s", r.URL)
		}

		if query.Has("uploads") {
			return `<ListMultipartUploadsResult>
				<Upload><Key>other/a</Key><Initiated>2020-01-01T00:00:00Z</Initiated></Upload>
				<Upload><Key>table/a</Key><Initiated>2020-01-01T00:00:00Z</Initiated></Upload>
				<Upload><Key>table/b</Key><Initiated>2022-01-01T00:00:00Z</Initiated></Upload>
			</ListMultipartUploadsResult>`
		}
		return `<ListVersionsResult>
			<Version><IsLatest>true</IsLatest><LastModified>2020-01-01T00:00:00Z</LastModified></Version>
			<Version><IsLatest>false</IsLatest><LastModified>2020-01-01T00:00:00Z</LastModified></Version>
			<Version><IsLatest>false</IsLatest><LastModified>2022-01-01T00:00:00Z</LastModified></Version>
			<DeleteMarker><Key>table/erased</Key><LastModified>2021-01-01T00:00:00Z</LastModified></DeleteMarker>
			<Version><Key>table/erased</Key><LastModified>2020-01-01T00:00:00Z</LastModified></Version>
			<DeleteMarker><Key>table/merged</Key><LastModified>2022-01-01T00:00:00Z</LastModified></DeleteMarker>
			<Version><Key>table/merged</Key><LastModified>2020-01-01T00:00:00Z</LastModified></Version>
		</ListVersionsResult>`
	})

	cut := time.Date(2021, 1, 1, 0, 0, 0, 0, time.UTC)
	left, err := objstore.FindLeftovers(t.Context(), store, "s3://b/table/", objstore.Period{WrittenBefore: cut, DeletedBy: cut})

	if err != nil || left != (objstore.Leftovers{Versions: 2, Unfinished: 1}) {
		t.Errorf("found %+v: %v", left, err)
	}
}
