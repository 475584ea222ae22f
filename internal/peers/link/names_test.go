package link

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheLastAnswerStandsInForASlowOrFailingNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slow = 5 * time.Second
		names := NewNames()
		for _, step := range []struct {
			name         string
			delay        time.Duration
			answer, want string // empty for an error
		}{
			{"an unknown name", 0, "", ""},
			{"the caller gives up", slow, "192.0.2.1", ""},
			{"the abandoned look-up has ended", slow, "192.0.2.2", "192.0.2.1:9093"},
			{"the name server fails", 0, "", "192.0.2.2:9093"},
			{"a quick answer is used at once", time.Millisecond, "2001:db8::1", "[2001:db8::1]:9093"},
		} {
			names.lookUp = func(context.Context, string) ([]string, error) {
				time.Sleep(step.delay)
				if step.answer == "" {
					return nil, errors.New("no such host")
				}
				return []string{step.answer}, nil
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			got, err := names.Resolve(ctx, "a:9093")
			cancel()
			if strings.Join(got, ",") != step.want || (err != nil) != (step.want == "") {
				t.Errorf("%s: %v, %v; want %q", step.name, got, err, step.want)
			}

			time.Sleep(slow)
			synctest.Wait()
		}
	})
}

func TestOneWorkingAddressIsEnough(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()

	socket, err := dialAny(t.Context(), []string{"127.0.0.1:0", listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	_ = socket.Close()
}
