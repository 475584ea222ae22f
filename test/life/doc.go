// Package life tests the life of an installation. Features are tested one at a time elsewhere, and fail where they
// meet. Here an operator takes 60 random actions on the real program while producers write, on one machine and on three
// members. plan_test.go lists the actions, and every seed takes each of them at least once.
//
// Some actions are followed by the next one at once, while korvet still works on them. After all others, every partition
// is compared with a model:
//
//   - The log has each acknowledged and committed record once, in order, with its offset, key, value and timestamp.
//   - The live table has the same records as rows, with their typed columns. It adds the history, and has only the
//     latest row of each key if the topic is compacted.
//   - The table has those rows up to the end that it states. At the last step, that must be all of them.
//   - If the topic is compacted, a look-up on any machine returns the latest record of each key.
//   - Two materialized views, a copy and a rollup with late records, come to equal their queries on those rows by themselves.
//     The periods that may be final are left out.
//
// A record that is missing, repeated, changed or unknown fails the test at once. The test waits only for what korvet
// removes in the background, such as expired rows. Once such a record is gone, it must never return.
//
// One action lets days pass, and requires that the broker then deletes a table's replaced files and an orphan. It
// backdates the files, and KORVET_TEST_UPKEEP_SPEED shortens the hour for which a new worker deletes nothing.
//
// The tests need redis-server, and DuckDB for SQL's DELETE. These variables select what runs:
//
//	KORVET_TEST_SEED        the first seed
//	KORVET_TEST_LIFE_SEEDS  the number of seeds; 1 by default
//	KORVET_TEST_STEPS       the steps to take, such as 1-12,17; all by default
//	KORVET_TEST_LIFE_KEEP   a directory that keeps the data, the store and the logs of each failed seed
//
// The plan and each step's choices follow from the seed alone, but the timing of the traffic does not. A failure prints
// the command that repeats its steps.
//
// Each new feature adds its action: a method of world, and a row in the table of plan_test.go. The method does what an
// operator would, and makes the same change in the model. It takes its choices from the step, and establishes its own
// preconditions, so that it works after any selection of steps. A new row changes the plans of all seeds.
package life
