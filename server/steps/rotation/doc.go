// Package rotation moves the replacement of the rack CA from stage to stage.
//
// First, a new CA is trusted beside the one that signs. When every machine reports that it trusts the new one,
// the new one signs. When every machine reports that it has a certificate of the new one, and work that began with an
// old certificate had time to finish, the old one is no longer trusted. The replacement waits for a machine that is
// away, unless an administrator continues without it.
package rotation
