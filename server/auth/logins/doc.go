// Package logins asks OpenID Connect providers who a person or a CI job is. It checks their tokens outside Apply, so
// only the result enters the log. What that result may do is decided by the rules in raftstore/state.
package logins
