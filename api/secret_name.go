package api

import "slipway/api/pattern"

var secretName = pattern.New(`(?i)pass|pwd|secret|token|key|cred|auth|private|salt|dsn`)

// SuggestsSecret reports whether the name of a variable is a reason to hide its value in logs.
func SuggestsSecret(name string) bool { return secretName.MatchString(name) }
