package metadata

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestHeartbeatsFollowTheFormat(t *testing.T) {
	redis := redistest.Start(t)
	redis.Do("HSET", "korvet:meta", "format", "8", "cluster_id", "c")
	opt := options(t, 1)
	opt.Heartbeat = time.Millisecond
	s := open(t, redis, opt)
	for _, step := range []struct {
		command []string
		want    int
	}{
		{[]string{"DEL", "korvet:meta"}, 8},                 // losing the installation marker is no upgrade
		{[]string{"HSET", "korvet:meta", "format", "3"}, 8}, // Redis has loaded an old snapshot
		{[]string{"HSET", "korvet:meta", "format", "9"}, 9},
		{[]string{"HSET", "korvet:meta", "format", "8"}, 9}, // a failover lost the upgrade
	} {
		redis.Do(step.command...)
		beat := s.Heartbeat(t.Context())
		marker, err := ReadInstallationMarker(t.Context(), redis.Client(), "korvet")
		refused := opt.Schema.Require(topicconfig.MisfitsColumn)
		if beat != nil || err != nil || marker.Format != step.want || (refused == nil) != (step.want == 9) {
			t.Errorf("after %v: marker %+v, errors %v, %v; a feature of format 9: %v", step.command, marker, beat, err, refused)
		}
	}
	redis.Do("HSET", "korvet:meta", "format", strconv.Itoa(NewestFormat+1))
	if err := s.Run(t.Context()); !errors.Is(err, ErrNewerFormat) {
		t.Errorf("heartbeats ended with %v, want ErrNewerFormat", err)
	}
}
