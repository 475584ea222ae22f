package doctorcmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"

	"github.com/korvet-io/korvet/internal/admin/doctor"
	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/backend"
	"github.com/korvet-io/korvet/internal/cli/eitherway"
	"github.com/korvet-io/korvet/internal/cli/process"
	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/kafka/reportwire"
)

// checkInstallation chooses the way as eitherway.Work.Run does. It differs in that every failure is a finding, and
// in that the user may give both settings and a broker, since the client's connection is checked too.
func (f *doctorFlags) checkInstallation(ctx context.Context, e *process.Env) []doctor.Finding {
	if f.broker.Named && !f.settings.Given(e) {
		return f.askOrFallBack(ctx, e)
	}

	c, findings := f.loadSettings(e, f.broker.Named)
	lacksSettings := f.settings.UsesDefaults(e) && (c == nil || backend.AwaitsChild(c.Redis))
	if lacksSettings {
		if asked, err := f.ask(ctx); err == nil {
			return asked
		}
	}
	if c == nil {
		return findings
	}

	findings = slices.Concat(findings, f.checkSameCluster(e, c), f.diagnose(ctx, c))
	if !f.broker.Named {
		port := cmp.Or(c.Broker.AdvertisedPort, c.Broker.Port)
		f.broker.Bootstrap = net.JoinHostPort(c.Broker.AdvertisedHost, strconv.Itoa(port))
	}
	return findings
}

func (f *doctorFlags) diagnose(ctx context.Context, c *config.Config) []doctor.Finding {
	options := f.options()
	options.AsClient = f.broker.Named
	return doctor.Diagnose(ctx, c, options)
}

// ask has the broker run the checks.
func (f *doctorFlags) ask(ctx context.Context) (findings []doctor.Finding, _ error) {
	connecting, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	client, err := f.broker.Connect(connecting, "korvet-doctor")
	if err != nil {
		return nil, eitherway.UnservedError{Err: err}
	}
	defer client.Close()

	options, _ := json.Marshal(f.options()) // This type always encodes.
	err = kafkaadmin.FollowJob(ctx, client, reportwire.DoctorPrefix+string(options), &findings, func(any) {})
	return findings, err
}

// askOrFallBack checks this machine's installation if the named broker cannot run the checks, unless that installation
// is another cluster.
func (f *doctorFlags) askOrFallBack(ctx context.Context, e *process.Env) []doctor.Finding {
	findings, refusal := f.ask(ctx)
	if refusal == nil || ctx.Err() != nil {
		return findings
	}

	c, findings := f.loadSettings(e, true)
	if c == nil {
		return append(findings, f.explainRefusal(ctx, e, refusal)...)
	}
	if f.settings.UsesDefaults(e) && backend.AwaitsChild(c.Redis) {
		return f.explainRefusal(ctx, e, refusal)
	}
	if other := f.checkSameCluster(e, c); other != nil {
		return append(other, f.explainRefusal(ctx, e, refusal)...)
	}

	check := doctor.Check{Area: "settings", Subject: f.broker.Bootstrap}
	notice := check.Pass("the checks ran on this machine, because the broker did not run them: " + refusal.Error())
	return slices.Concat(findings, []doctor.Finding{notice}, f.diagnose(ctx, c))
}

// explainRefusal says what is left out, and why. A broker that serves no Kafka requests may still say on its HTTP port
// what it is waiting for.
func (f *doctorFlags) explainRefusal(ctx context.Context, e *process.Env, refusal error) []doctor.Finding {
	const onItsMachine = "run 'korvet doctor --config FILE' on a broker's machine"
	check := doctor.Check{Area: "settings", Subject: f.broker.Bootstrap}
	message := "Redis, the store, the tables and the brokers' health are not checked: "
	switch {
	case errors.Is(refusal, kafkaadmin.ErrNoReport):
		return []doctor.Finding{check.Warn(message+"the broker is not korvet 0.8.0 or later", onItsMachine)}
	case kafkaadmin.IsDenied(refusal):
		return []doctor.Finding{check.Warn(message+refusal.Error(),
			"have an administrator allow you DESCRIBE_CONFIGS on the cluster, or "+onItsMachine)}
	}

	report := check.Fail
	if errors.As(refusal, new(eitherway.UnservedError)) { // The client's check reports that error.
		report = check.Warn
	}
	leftOut := report(message+refusal.Error(), "resolve the other findings, or "+onItsMachine)
	return append([]doctor.Finding{leftOut}, f.checkReadiness(ctx, e)...)
}

// checkReadiness finds nothing unless the HTTP port is given, or belongs to a named broker. It sends no login.
func (f *doctorFlags) checkReadiness(ctx context.Context, e *process.Env) []doctor.Finding {
	address, err := f.broker.HTTPAddress(e, "", "")
	if err != nil || f.broker.Invalid != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()

	given := f.broker.GivenHTTPAddress(e, "") != "" && !f.broker.InheritsHTTPAddress(e)
	check := doctor.Check{Area: "http", Subject: address.Scheme + "://" + address.Host}
	return check.Unanswering(ctx, func(header http.Header) bool { return given || f.broker.NamesBrokerAt(address, header) })
}
