package redischeck

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/rueidis"
)

// User is a Redis ACL user that can log in.
type User struct {
	Name       string
	NoPassword bool
	MayAppend  bool // whether it may XADD to a topic's stream
}

// readUsers finds the users that may write to the streams. Redis 7 and later can dry-run a command as any user. On 6.2,
// only users with all commands and all keys are detected.
func (f *Facts) readUsers(ctx context.Context, client rueidis.Client, namespace string) error {
	var err error
	f.Self, f.UsersErr, err = runText(ctx, client, client.B().AclWhoami().Build())
	if err != nil || f.UsersErr != nil {
		return err
	}
	rules, err := client.Do(ctx, client.B().AclList().Build()).AsStrSlice()
	f.UsersErr, err = refusal(err)
	if err != nil || f.UsersErr != nil {
		return err
	}
	for _, rule := range rules {
		words := strings.Fields(rule)
		if len(words) < 3 || words[0] != "user" || !slices.Contains(words, "on") {
			continue
		}
		u := User{
			Name:       words[1],
			NoPassword: slices.Contains(words, "nopass"),
			MayAppend:  slices.Contains(words, "~*") && slices.Contains(words, "+@all"),
		}
		trial := client.B().Arbitrary("ACL", "DRYRUN", u.Name, "XADD", namespace+":storage:local:topic:0", "*", "value",
			"x").Build()
		reply, refused, err := runText(ctx, client, trial)
		if err != nil {
			return err
		}
		if refused == nil {
			u.MayAppend = reply == "OK"
		}
		f.Users = append(f.Users, u)
	}
	return nil
}

// users reports whether other users may write to the streams.
func users(f Facts, u Use) []Finding {
	why := "other Redis clients can insert or delete records"
	cure := "give korvet its own user, and keep other users from its keys: the ACL rules are in 'korvet docs reference/redis'"
	if !u.Messages {
		return nil
	}
	if f.UsersErr != nil {
		return one(Finding{
			Check: "users", Level: OK,
			Seen: "cannot see who else may write: ACL is refused (" + f.UsersErr.Error() + ")",
		})
	}
	var others []string
	for _, other := range f.Users {
		switch {
		case other.Name == f.Self && other.NoPassword:
			return one(Finding{
				Check: "users", Level: Warning, Seen: fmt.Sprintf("user %s needs no password: "+
					"any client that reaches this Redis may write to %s:*", other.Name, u.Namespace), Why: why,
				Cure: cure,
			})
		case other.Name != f.Self && other.MayAppend:
			others = append(others, other.Name)
		}
	}
	if len(others) > 0 {
		return one(Finding{
			Check: "users", Level: Warning, Seen: fmt.Sprintf("users other than %s may write to %s:*: %s",
				f.Self, u.Namespace, strings.Join(others, ", ")), Why: why, Cure: cure,
		})
	}
	return one(Finding{
		Check: "users", Level: OK, Seen: fmt.Sprintf("only user %s may write to %s:*", f.Self, u.Namespace),
	})
}
