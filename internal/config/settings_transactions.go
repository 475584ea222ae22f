package config

import (
	"math"
	"time"
)

// Transactions are the settings of the transaction coordinator.
type Transactions struct {
	MaxTimeout   time.Duration
	IDExpiration time.Duration
	MaxIDs       int
	MaxOpen      int
}

func transactionSettings() []setting {
	return []setting{
		{name: "korvet.broker.transaction-max-timeout-ms", kafka: "transaction.max.timeout.ms", def: "15m",
			field: func(c *Config) any { return &c.Transactions.MaxTimeout }, check: between(1, math.MaxInt32),
			doc: "Largest transaction.timeout.ms of a producer. More returns INVALID_TRANSACTION_TIMEOUT."},
		{name: "korvet.broker.transactional-id-expiration-ms", kafka: "transactional.id.expiration.ms", def: "7d",
			field: func(c *Config) any { return &c.Transactions.IDExpiration }, check: between(1, math.MaxInt32),
			doc: "Time without a transaction after which a transactional id is deleted."},
		{name: "korvet.broker.max-transactional-ids", def: "100000",
			field: func(c *Config) any { return &c.Transactions.MaxIDs }, check: between(0, math.MaxInt32),
			doc: "Maximum number of transactional ids in the cluster. A further one replaces an [old single-use " +
				"id](groups.md#flink), or gets POLICY_VIOLATION."},
		{name: "korvet.broker.max-open-transactions", def: "10000",
			field: func(c *Config) any { return &c.Transactions.MaxOpen }, check: between(0, math.MaxInt32),
			doc: "Maximum number of open transactions in the cluster. A further one gets POLICY_VIOLATION."},
	}
}
