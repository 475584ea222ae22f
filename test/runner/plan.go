package main

import (
	"regexp"
	"slices"
)

// systemPackages are too slow for `make test`. Their tests run with -short, and the part "skipped" adds the others.
var systemPackages = []string{
	"./test/production", "./internal/admin/doctor", "./internal/admin/erasecommand", "./internal/backend", "./internal/cli",
	"./internal/datadir", "./internal/operations/erasure", "./internal/health/inspect", "./internal/iceberg/extcatalog",
	"./internal/iceberg/tables/...", "./internal/migrate/...", "./internal/objstore", "./internal/operations/recovery",
	"./internal/storage/live", "./internal/storage/remote", "./internal/storage/segmentevents",
	"./internal/storage/tornwrite", "./internal/storage/worker/...", "./internal/operations/tiermove", "./internal/cli/loader",
}

// concurrentPackages run with the race detector on every change.
var concurrentPackages = []string{
	"./internal/coordinator/groupcoord", "./internal/coordinator/txncoord", "./internal/kafka/...", "./internal/metadata",
	"./internal/redis/mailbox", "./internal/redis/redisconn", "./internal/redis/redisio", "./internal/security/...",
	"./internal/storage/batchcache", "./internal/storage/dictionary", "./internal/storage/l0",
	"./internal/storage/partition", "./internal/storage/pressure", "./internal/storage/redisstream",
	"./internal/storage/remote", "./internal/storage/worker", "./internal/util/buffer", "./internal/util/netio",
	"./internal/postgres", "./internal/web/console",
}

// brokerPackages run with the race detector in the full level.
var brokerPackages = []string{
	"./internal/app", "./internal/operations/backup/...", "./internal/peers/...", "./internal/redis/redisproc", "./test/model",
}

// needClouds are the packages whose tests use Azure, GCS, HDFS or an external catalog in their own process.
var needClouds = []string{
	"internal/backend", "internal/cli", "internal/iceberg/extcatalog", "internal/iceberg/tables/cleanup",
	"internal/iceberg/tables/commit", "internal/iceberg/tables/compact", "internal/iceberg/tables/enginecommit",
	"internal/iceberg/tables/expunge", "internal/iceberg/tables/evolve", "internal/objstore", "internal/storage/remote",
	"test/readers", "test/stores",
}

// core is what every change must pass of the suites. A test joins it after `scripts/test.sh -count 10 core` has passed.
var core = slices.Concat(
	[]selection{
		{"test/conformance", "", plain},
		{"test/documents", "", plain},
		{"test/model", "", plain},
		{"test/runner", "", plain},
		{"test/sim", "", plain},
		{"test/examples", "^TestEachOrderGetsOneInvoice|^TestPythonEvents", plain},
		{"test/upgrade", "^TestFormat.*OpensWhole$", plain},
		{"internal/query/engine", "Guard|Exact|AfterManyRows", plain},
	},
	named("test/production", "TestMoreThanRedisHoldsPassesThroughBothTiers"),
	named("test/postgres", "TestQueriesOnAnyBroker", "TestUsersHaveTheirRightsWhileTheyLast"),
	named("test/views", "TestARollupKeepsItselfCurrent", "TestAViewRunsWithItsReadersRights"),
	named("test/readers", "TestMainJob", "TestEnginesReadWhatWasProduced", "TestEnginesSeeOneRowPerLiveKey"),
	named("test/faults",
		"TestBrokerKilledAtRandomMoments", "TestRedisKilledAtRandomMoments", "TestTiersUnderKills",
		"TestGroupsSurviveBrokerKills", "TestResumedBrokerIsFencedByItsSuccessor", "TestAcksAllWaitsForTheReplica",
		"TestFullRedisRefusesWritesServesReadsAndRecovers", "TestWhatClientsBuildOnSurvivesAPowerFailure",
		"TestNothingAcknowledgedIsLostInAPowerFailure"),
	named("test/replicated",
		"TestWritesGoOnWhenThePrimaryCrashes", "TestAfterAPowerFailureTheMemberWithMostDataWins",
		"TestAnACLOutlastsThePrimaryThatStoredIt", "TestMinInsyncReplicasCountsMachines"),
	named("test/backup",
		"TestABackupUnderTrafficIsRestoredAtAnotherPath", "TestATopicReturnsWithItsSchemas", "TestEveryDamagedFileIsNoticed"),
)

// onKubernetes runs only in the long form, because the core has the rest of its suite.
var onKubernetes = selection{"test/documents", "^TestTheChartOnKubernetes$", long}

// onRaceBroker are the main job, a failover and a backup, on a korvet that is built with the race detector.
var onRaceBroker = []selection{
	{"test/readers", "^TestMainJob$", raceBroker},
	{"test/replicated", "^TestWritesGoOnWhenThePrimaryCrashes$", raceBroker},
	{"test/backup", "^TestABackupUnderTrafficIsRestoredAtAnotherPath$", raceBroker},
}

// onOtherRedis selects what Debian's Redis cannot show. That one has no WAITAOF, and volatile-lru is the eviction policy
// of the large hosted services.
func onOtherRedis() []selection {
	newer := onRedis("7.4")
	hosted := onRedis("8.8", "KORVET_TEST_REDIS_POLICY=volatile-lru")
	selected := []selection{
		{"test/production", "WaitAOF", newer},
		{"test/replicated", "WaitAOF", newer},
		{"test/readers", "^TestMainJob$", hosted},
		{"test/production", "^TestNoKeyCanBeEvicted$", hosted},
		{"test/replicated", "^TestWritesGoOnWhenThePrimaryCrashes$", hosted},
		{"test/replicated", "^TestRedisUpgrade", redisUpgrades("7.0:8.8", "7.0:valkey-9.1")},
		{"test/replicated", "^TestRedisUpgradeCannotBeUndone", redisUpgrades("6.2:7.4", "valkey-9.1:8.8", "8.8:valkey-9.1")},
		{"test/backup", "^TestABackupNeedsARedis", redisUpgrades("6.2:7.4", "7.0:8.8", "7.0:valkey-9.1")},
	}
	for _, version := range []string{"6.2", "7.0", "7.4", "8.8", "valkey-9.1"} {
		selected = append(selected, selection{"internal/storage/tornwrite", "", onRedis(version)})
	}
	return selected
}

// heavy matches the names of the jobs that start a JVM, a browser, a compiler or Kubernetes.
var heavy = regexp.MustCompile(`^test/(clients|console|ecosystem|install|postgres/clients|suites|tools)\b|` +
	`Debezium|HDFS|InARESTCatalog|EnginesCommitContinuously|OnKubernetes \(long\)`)

// alone matches the names of the jobs that saturate a broker with default timeouts, and so need the whole machine.
var alone = regexp.MustCompile(`TestMoreThanRedisHoldsPassesThroughBothTiers|TestTheLiveTableOfASaturatedTopicLoads|` +
	`TestABusyRedisBringsLayoutAdvice|TestMainJob \(race broker\)`)

// longest match the names of the jobs that take minutes, longest first. They start first, so that a phase does not end
// with one of them alone. The report of .ci/run has the times.
var longest = []*regexp.Regexp{
	regexp.MustCompile(`TestClients$|TestFranzGo|TestLifeOf|KeepsTheContract|KeepTheContract|OneBadMachine|race broker|` +
		`EnginesCommitContinuously`),
	regexp.MustCompile(`^test/(install|monitoring|stores|work) |TestMainJob|Soak$|^test/production \(short\)`),
	regexp.MustCompile(`OneByOneUnderLoad|CopiedInAnyOrder|^test/(conformance|documents|ecosystem|model) |storage/partition`),
}

// rank is a job's place in longest. All other jobs share the last place.
func (j job) rank() int {
	i := slices.IndexFunc(longest, func(names *regexp.Regexp) bool { return names.MatchString(j.String()) })
	if i < 0 {
		return len(longest)
	}
	return i
}
