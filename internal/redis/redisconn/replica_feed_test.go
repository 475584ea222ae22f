package redisconn

import (
	"reflect"
	"strings"
	"testing"
)

func TestTheFeedOfAPrimaryThatSendsASnapshot(t *testing.T) {
	info := strings.Join([]string{
		"# Memory", "used_memory:5000", "mem_clients_slaves:200", "rdb_bgsave_in_progress:1",
		"total_net_repl_output_bytes:7000", "connected_slaves:1", "slave0:ip=c,port=9093,state=wait_bgsave,offset=0,lag=0",
		"master_replid:abc", "master_replid2:000", "master_repl_offset:900", "repl_backlog_histlen:300", "",
	}, "\r\n")
	want := Feed{
		ID: "abc", Offset: 900, Replicas: []Replica{{Address: "c:9093", LagBytes: 900}}, Sending: true, Sent: 7000,
		Buffered: 300, Limit: 1024, Used: 5000,
	}

	for _, class := range []string{"slave", "replica"} {
		got := parseFeed(info, "normal 0 0 0 "+class+" 1024 0 0 pubsub 32 8 60")
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
