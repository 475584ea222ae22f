package durability

import (
	"context"

	"github.com/redis/rueidis"
)

// Volatile returns the addresses of a client's primaries that have neither an append-only file nor a replica, so that
// a crash would lose what they have acknowledged. A replica that is known but down counts. A primary that does not
// respond, or hides its persistence, is left out.
func Volatile(ctx context.Context, client rueidis.Client) (addresses []string) {
	primaries, _ := readPrimaries(ctx, client.Nodes())
	for _, p := range primaries {
		if p.noAOF && len(p.Replicas)+p.Expected == 0 {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}
