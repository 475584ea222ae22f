// Package views tests views and materialized views on real brokers, through the query API and the Kafka port. The suite
// postgres has their tests on that port, and the suite life has them among all other operations.
package views
