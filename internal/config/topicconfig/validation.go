package topicconfig

// SchemaValidationName is the name of the setting whose value is a Validation.
const SchemaValidationName = "schema.validation"

// Validation says which parts of a produced record must match a schema of their subject.
type Validation string

// The values of schema.validation.
const (
	ValidateNone       Validation = "none"
	ValidateKey        Validation = "key"
	ValidateValue      Validation = "value"
	ValidateBoth       Validation = "both"
	ValidateRegistered Validation = "registered" // the parts whose subject has a version
)
