package console

import (
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestRecordsReachTheirKeysInACompactedTopic(t *testing.T) {
	_, a := start(t, harness.Profile{})
	a.expect(`POST /topics {"topic":"users","partitions":6,"configs":{"cleanup.policy":"compact"}}`, 200)
	a.expect(`POST /topics {"topic":"failed","partitions":1}`, 200)
	a.expect(`POST /topics/users/messages {"key":"a","value":"1","partition":1}`, 200)
	a.expect(`POST /topics/failed/messages {"key":"a","value":"2"}`, 200)

	a.expect(`POST /topics/failed/messages/0/0/produce {"topic":"users"}`, 200, `"partition":1`)
	a.expect(`POST /topics/users/messages {"key":"a","value":"3"}`, 200, `"partition":1`)

	a.expect(`POST /topics/users/messages {"key":"a","value":"4","partition":5}`, 200, `"partition":5`)
	a.expect(`POST /topics/users/messages {"key":"a"}`, 200, "also deleted from partition 1")
	a.expect("GET /topics/users/messages/1/3/record", 200, `"value":null`)
	a.expect("GET /topics/users/messages/5/1/record", 200, `"value":null`)
}
