// Package templates reads the templates of Dokploy and Coolify, and turns one into a plain Compose file.
//
// Both are Compose files with a little on top: generated secrets, the ports that get an address, and files. Strangers
// have written them. So a template gets nothing of the node or the rack: no path, privilege, key of the manifest or
// shared value. The result refers to no other file, and has none of the secrets, which become variables of the app.
package templates
