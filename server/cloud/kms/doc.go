// Package kms opens the keyring of a server, and lets KMS, the service for keys of AWS, encrypt it. It asks KMS only if
// the flags of the server or its keyring name a key there. It looks for credentials where every program for AWS does:
// in the environment, in files, and in the role of the machine.
package kms
