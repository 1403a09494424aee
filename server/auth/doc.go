// Package auth decides who may call what on a server, and contains the CA of the rack.
//
// Users authenticate with the secret of a token, and machines with their certificate. The rack stores only SHA-256
// hashes of secrets. All authorisation is in the interceptors: they identify the caller, look up the method in one
// table (rules), and refuse methods that are not in it. They read the app from the request itself, so that a token for
// one app cannot access another.
//
// The CA signs the certificates of machines and routers. The state says which CA is active.
package auth
