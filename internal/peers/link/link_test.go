package link

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	oldSecret = "0123456789abcdef-the-old"
	newSecret = "0123456789abcdef-the-new"
)

func secretOf(t *testing.T, text string) *Secret {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := LoadSecret(path)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// converse has a server send one message to a client, and returns each side's error.
func converse(t *testing.T, client, server *Secret) (clientErr, serverErr error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	served := make(chan error)
	go func() {
		socket, err := listener.Accept()
		if err != nil {
			served <- err
			return
		}
		c, err := Accept(t.Context(), socket, server)
		if err == nil {
			defer c.Close()
			err = c.Send("hello")
		}
		served <- err
	}()
	c, clientErr := Dial(t.Context(), []string{listener.Addr().String()}, client)
	if clientErr == nil {
		defer c.Close()
		var message string
		clientErr = c.Receive(&message)
	}
	return clientErr, <-served
}

func TestBothEndsMustProveASecretThatTheOtherAccepts(t *testing.T) {
	onlyOld, onlyNew := secretOf(t, oldSecret), secretOf(t, "\ufeff "+newSecret+" \r\n\r\n")
	oldFirst, newFirst := secretOf(t, oldSecret+"\n"+newSecret), secretOf(t, newSecret+"\n"+oldSecret)
	steps := []*Secret{onlyOld, oldFirst, newFirst, onlyNew}
	for i, client := range steps {
		for j, server := range steps {
			clientErr, serverErr := converse(t, client, server)
			adjacent := max(i-j, j-i) <= 1
			switch {
			case adjacent && (clientErr != nil || serverErr != nil):
				t.Errorf("step %d to step %d: %v, %v; want a connection", i, j, clientErr, serverErr)
			case !adjacent && !(errors.Is(clientErr, ErrWrongSecret) && errors.Is(serverErr, ErrWrongSecret)):
				t.Errorf("step %d to step %d: %v, %v; want both to name the secret", i, j, clientErr, serverErr)
			}
		}
	}
}

func TestABadSecretFileIsRefusedAndNotQuoted(t *testing.T) {
	for text, want := range map[string]string{
		" \n\n":                             "empty",
		oldSecret + "\nhunter2\n":           "line 2 has fewer than 24",
		"hunter2hunter2hunter2hunter2":      "not random",
		"abababcabcaacbbacbcabcbacb":        "not random",
		"change-me-before-production1":      "not random",
		"# the secret of the peers\n":       "line 1 looks like a comment",
		"-----BEGIN PRIVATE KEY-----\n":     "line 1 looks like a comment",
		strings.Repeat(oldSecret+"\n", 100): "more than 8 lines",
	} {
		_, err := parseSecrets(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func TestASecretOutlastsADamagedFile(t *testing.T) {
	s := secretOf(t, oldSecret)
	if err := os.WriteFile(s.path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if changed, err := s.Reload(); changed || err == nil {
		t.Errorf("reloading an empty file: changed %v, %v", changed, err)
	}
	if clientErr, serverErr := converse(t, s, secretOf(t, oldSecret)); clientErr != nil || serverErr != nil {
		t.Errorf("connecting afterwards: %v, %v", clientErr, serverErr)
	}
}

func TestKeysAreDerivedOnceForManyClients(t *testing.T) {
	first, second := secretOf(t, oldSecret), secretOf(t, oldSecret)
	if first.keys.Load() != second.keys.Load() {
		t.Error("the keys of one secret were derived twice")
	}
}

func FuzzParseSecrets(f *testing.F) {
	f.Add(oldSecret + "\r\n\n " + newSecret)
	f.Fuzz(func(t *testing.T, text string) {
		secrets, err := parseSecrets(text)
		tooShort := func(secret string) bool { return len(secret) < MinSecretLength }
		if err == nil && (len(secrets) == 0 || len(secrets) > maxSecrets || slices.ContainsFunc(secrets, tooShort)) {
			t.Errorf("accepted %q", secrets)
		}
	})
}

func FuzzReadMessage(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x02{}rest"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, input []byte) {
		var value any
		r := bytes.NewReader(input)
		_ = readMessage(r, &value)
		if read := len(input) - r.Len(); read > 4+maxMessageBytes {
			t.Errorf("read %d bytes", read)
		}
	})
}
