package doctor

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/redact"
)

// OnBroker prepares the findings of checks that a broker has run for a reader on another machine. It says whose machine
// they are about, and masks secrets. Checks must write "this machine" and "this user" for that.
func OnBroker(findings []Finding, b config.Broker) []Finding {
	broker := fmt.Sprintf("broker %d", b.ID)
	whose := strings.NewReplacer(
		"this machine's", broker+"'s", "this machine", broker+"'s machine", "this user", broker+"'s user",
		"this broker cannot", broker+" cannot", "ports to this one", "ports to "+broker+"'s",
	)

	origin := Check{Area: "settings", Subject: broker + " on " + b.AdvertisedHost}
	result := []Finding{origin.Pass("this broker has run the checks, with its settings and on its machine")}
	for _, f := range findings {
		f.Subject = redact.Text(f.Subject)
		f.Message = redact.Text(whose.Replace(f.Message))
		f.Fix = redact.Text(whose.Replace(f.Fix))

		isAddress := f.Area == "broker" && f.Subject != ""
		if isAddress {
			f.Message += " (checked from " + broker + "'s machine)"
		} else if f.Area == "disk" {
			f.Message += " (on " + broker + "'s machine)"
		}
		result = append(result, f)
	}
	return result
}
