package redisconn

import (
	"errors"
	"strings"

	"github.com/redis/rueidis"

	"github.com/korvet-io/korvet/internal/redis/resp"
)

// Unsupported reports whether err is a reply that rejects the command itself: it is unknown, disabled or not permitted.
func Unsupported(err error) bool {
	reply := errorReply(err)
	refused := reply.Code() == "ERR" && !strings.Contains(string(reply), "max number of clients")
	return refused || reply.Code() == "NOPERM"
}

// Permanent reports whether err is a reply that trying again cannot change, such as to a wrong password or database.
func Permanent(err error) bool {
	if _, wrong := errors.AsType[SettingError](err); wrong {
		return true
	}
	code := errorReply(err).Code()
	return code == "NOAUTH" || code == "WRONGPASS" || Unsupported(err)
}

// errorReply finds the error reply of either client in err; it is empty if there is none.
func errorReply(err error) resp.Error {
	if reply, ok := errors.AsType[*rueidis.RedisError](err); ok {
		return resp.Error(reply.Error())
	}
	reply, _ := errors.AsType[resp.Error](err)
	return reply
}
