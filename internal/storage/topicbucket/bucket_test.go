package topicbucket

import "testing"

// The CRC-32 of "123456789" is 0xcbf43926.
func TestATopicKeepsItsBucketInEveryRelease(t *testing.T) {
	if got := Of("123456789"); got != 38 || Count != 64 {
		t.Errorf("bucket %d of %d, want 38 of 64", got, Count)
	}
}
