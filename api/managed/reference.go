package managed

import (
	"strings"

	"slipway/api"
	"slipway/api/pattern"
)

// Reference stands for a value that AWS keeps. The environment of an app has it in the place of the value, as
// "@ssm:/slipway/shop/password" or "@secret:slipway/shop/db#password".
type Reference struct {
	// Secret means that Secrets Manager has the value. Otherwise the parameters of Systems Manager have it.
	Secret bool
	Name   string // or the ARN of a secret
	Field  string // of the JSON in a secret; "" for the whole text
}

// The prefixes of references.
const (
	parameterPrefix = "@ssm:"
	secretPrefix    = "@secret:"
)

var (
	parameterRule = pattern.New(`^([A-Za-z0-9_.-]+|(/[A-Za-z0-9_.-]+)+)$`)
	secretRule    = pattern.New(`^(arn:aws[a-z-]*:secretsmanager:([a-z0-9-]+):[0-9]{12}:secret:)?([A-Za-z0-9/_+=.@-]+)$`)
)

// The longest names of a parameter and of a secret. They are not in the expressions: regexp allows at most 1000
// repetitions, and unrolls them at each start of a program.
const (
	parameterMax = 1011
	secretMax    = 519
)

// IsReference reports whether the value of a variable is meant as a reference.
func IsReference(value string) bool {
	return strings.HasPrefix(value, parameterPrefix) || strings.HasPrefix(value, secretPrefix)
}

// ReadReference reads a reference.
func ReadReference(value string) (Reference, error) {
	if name, ok := strings.CutPrefix(value, parameterPrefix); ok {
		if !parameterRule.MatchString(name) || len(name) > parameterMax {
			return Reference{}, api.Errorf(api.CodeInvalid,
				"%.200q names no parameter of AWS; write it as %s/slipway/shop/password", value, parameterPrefix)
		}
		return Reference{Name: name}, nil
	}
	text, isSecret := strings.CutPrefix(value, secretPrefix)
	name, field, hasField := strings.Cut(text, "#")
	parts := secretRule.FindStringSubmatch(name)
	if !isSecret || parts == nil || len(parts[3]) > secretMax || hasField && field == "" {
		return Reference{}, api.Errorf(api.CodeInvalid,
			"%.200q names no secret of AWS; write it as %sslipway/shop/db, or for a field of its JSON as %sslipway/shop/db#password",
			value, secretPrefix, secretPrefix)
	}
	return Reference{Secret: true, Name: name, Field: field}, nil
}

// Region returns the region in the ARN of a secret; "" if the reference has none.
func (r Reference) Region() string {
	if !r.Secret {
		return ""
	}
	return secretRule.FindStringSubmatch(r.Name)[2]
}

// In reports whether the value is in a folder, such as "slipway/shop/".
func (r Reference) In(folder string) bool {
	if r.Secret {
		return strings.HasPrefix(secretRule.FindStringSubmatch(r.Name)[3], folder)
	}
	return strings.HasPrefix(r.Name, "/"+folder)
}

// These begin the names of values that the rack may read with the rights of LeastPolicy.
const (
	valuesFolder = "slipway"
	teamsFolder  = "slipway-teams"
)
