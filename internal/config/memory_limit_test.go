package config

import (
	"strings"
	"testing"
)

const memberSettings = "peers=a,b,c peer-secret-file=secret"

func loadWithin(t *testing.T, limitMB int64, settings string) *Config {
	t.Helper()
	sources := Sources{NoFile: true, MemoryLimit: limitMB << 20}
	for setting := range strings.FieldsSeq(settings) {
		sources.Flags = append(sources.Flags, "--korvet."+setting)
	}

	c, _, err := Load(sources)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestMemoryIsDividedBetweenTheBrokerAndItsRedis(t *testing.T) {
	for _, want := range []struct {
		settings             string
		limit, budget, redis int64
	}{
		{"", 256, 128, 42}, {"", 512, 170, 138}, {"", 1024, 341, 289}, {"", 16384, 1024, 6812},
		{memberSettings, 256, 128, 28}, {memberSettings, 512, 128, 128}, {memberSettings, 1024, 256, 270},
		{memberSettings, 16384, 1024, 5461},
		{"memory-budget=512MB", 1024, 512, 213}, {"redis.child-maxmemory=1GB", 512, 170, 1024}, {"", 0, 1024, 0},
	} {
		c := loadWithin(t, want.limit, want.settings)
		if int64(c.Memory.Budget) != want.budget<<20 || c.ChildMemory(0) != want.redis<<20 {
			t.Errorf("%+v: budget of %d MB, Redis of %d MB", want, c.Memory.Budget>>20, c.ChildMemory(0)>>20)
		}
	}

	if got := loadWithin(t, 0, "").ChildMemory(16<<30) >> 20; got != 6812 {
		t.Errorf("%d MB on a machine whose memory only Redis knows", got)
	}
}

func TestDefaultsFitEveryMemoryLimit(t *testing.T) {
	for limit := int64(256); limit < 1<<20; limit += limit / 3 {
		for _, settings := range []string{"", memberSettings} {
			if warning := loadWithin(t, limit, settings).MemoryWarning(true); warning != "" {
				t.Error(warning)
			}
		}
	}
}

func TestSettingsThatExceedTheMemoryLimitGetAWarning(t *testing.T) {
	for settings, want := range map[string]string{
		"redis.child-maxmemory=170MB":                   "",
		"redis.child-maxmemory=256MB":                   "256MB each for Redis and its fork",
		"memory-budget=512MB":                           "512MB for the broker",
		"broker.tail-cache-bytes=1GB":                   "for the broker",
		"redis.host=r":                                  "",
		"redis.host=r memory-budget=1GB":                "1GB for the broker",
		memberSettings + " redis.child-maxmemory=170MB": "64MB for replication",
	} {
		c := loadWithin(t, 512, settings)
		got := c.MemoryWarning(c.IsPeer() || !c.Redis.Configured)
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", settings, got, want)
		}
	}
}
