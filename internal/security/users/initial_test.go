package users

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestInitialUsersAreCreatedOnlyOnce(t *testing.T) {
	s := NewStore(redistest.Start(t).Client(), metadata.HashOptions{Key: "users", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	made, err := NewInitial("admin", "first")
	must(err)
	file, err := json.Marshal(made)
	must(err)
	initial, err := ParseInitial(file)
	must(err)

	created, err := s.CreateInitial(t.Context(), initial)
	must(err)
	_, err = s.CheckPassword(t.Context(), "admin", "first")
	if !created || err != nil {
		t.Fatalf("created %v, and the login gives %v", created, err)
	}

	_, err = s.Apply(t.Context(), []Change{
		{User: "admin", Parameters: Parameters{Mechanism: SHA256}, Delete: true},
		{User: "admin", Parameters: Parameters{Mechanism: SHA512}, Delete: true},
	})
	must(err)
	created, err = s.CreateInitial(t.Context(), initial)
	must(err)
	if _, err := s.CheckPassword(t.Context(), "admin", "first"); created || err == nil {
		t.Error("a deleted user has come back")
	}
}

func FuzzInitialUsersAreUsableOrRefused(f *testing.F) {
	made, _ := NewInitial("admin", "first")
	valid, _ := json.Marshal(made)
	for _, text := range []string{string(valid), "swordfish", "{}", "null", `{"admin":[]}`, `{"admin":[{"mechanism":9}]}`, `{"*":null}`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		initial, err := ParseInitial([]byte(text))
		if err != nil && text == "swordfish" && strings.Contains(err.Error(), text) {
			t.Errorf("the error has the password: %v", err)
		}
		for name, credentials := range initial {
			record, _ := json.Marshal(&user{Credentials: credentials})
			if decodeUser(string(record)) == nil || CheckName(name) != nil {
				t.Errorf("accepted %q", text)
			}
		}
	})
}
