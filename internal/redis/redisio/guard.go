package redisio

import "github.com/korvet-io/korvet/internal/redis/resp"

// CheckInstallation repeats the check of a new connection, for the shard that holds key. If the server was flushed,
// all connections are closed before the reply to any later request is handled.
func CheckInstallation(c Conn, key string) {
	own, ok := c.(*netConn)
	if !ok {
		return
	}
	command, judge := own.installationCheck(key)
	if command == nil {
		return
	}
	Send(c, resp.AppendCommand(nil, command...), func(v resp.Value, err error) {
		if err == nil {
			judge(v)
		}
	})
}
