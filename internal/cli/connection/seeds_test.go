package connection

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

func TestABrokerThatIsUpComesFirst(t *testing.T) {
	reachable := func(ctx context.Context, seed string) bool {
		if strings.HasPrefix(seed, "silent") {
			<-ctx.Done()
		}
		return strings.HasPrefix(seed, "up")
	}

	synctest.Test(t, func(t *testing.T) {
		for list, want := range map[string]string{
			"":                   "",
			"up1,up2":            "up1,up2",
			"silent,up1,up2":     "up1,up2,silent",
			"refusing,silent,up": "up,refusing,silent",
			"silent,refusing":    "silent,refusing",
		} {
			got := strings.Join(reachableFirst(t.Context(), SeedBrokers(list), reachable), ",")
			if got != want {
				t.Errorf("%s became %s, want %s", list, got, want)
			}
		}
	})
}

func TestBootstrapListIgnoresSpacesAndListenerNames(t *testing.T) {
	if got := SeedBrokers("PLAINTEXT://a:1, [::1]:2,"); !slices.Equal(got, []string{"a:1", "[::1]:2"}) {
		t.Errorf("%q", got)
	}
}
