// Package turns finds the copies that fail their liveness check. Package stops lets them take turns.
package turns
