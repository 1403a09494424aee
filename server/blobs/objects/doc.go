// Package objects stores the source archives that users upload, by the digest of their content.
//
// A Store owns one directory: blobs/sha256/<hex> has the finished objects, tmp has uploads in progress. An object gets
// its name only after its bytes are on disk (fsync, rename, fsync of the directory). So a crash leaves files only in
// tmp, and Open removes those. A digest that Put returned can be read until Delete. The same bytes are stored once.
//
// A rack with several servers copies every source to all of them: Spread does it before an upload is acknowledged, and
// Fetch gets what is missing later. Handler serves the other servers, but only with objects that this server has. The
// implementation of Peers, in server/blobs/registry, downloads from peers: it resumes, verifies, and switches to
// another peer if necessary.
//
// Memory use does not depend on the size of an object. The package starts no goroutines, and a Store is safe for
// concurrent use. The caller of Collect decides which objects are still needed.
package objects
