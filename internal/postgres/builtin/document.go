package builtin

// document says where a json or jsonb value comes from.
type document struct{}
