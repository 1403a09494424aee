// Package registry is the rack's image registry: the OCI distribution protocol under /v2/.
//
// Registry wraps distribution (github.com/distribution/distribution/v3) over a directory, and adds:
//
//   - authorisation: Config.Authorize is called for every request, with the repository and the action
//   - images that another server of the rack received are fetched from there
//   - a full disk gives status 507 with an explanation instead of a bare 500
//   - GC deletes every manifest that the caller does not name, with the blobs that nothing else needs
//
// A blob can be read only through a repository that contains it, so guessing a digest is useless without access to
// that repository. To mount a blob from another repository, a client needs the right to pull there.
//
// # Several servers
//
// Config.Peers lists the other servers, and each serves a PeerHandler. If a client pulls content that is missing here,
// it is streamed from a peer and stored at the same time. Follow copies all images in the state to this server. Spread
// copies one image to all servers and reports which have it. DESIGN.md describes how peers that crash, stall, are slow
// or send wrong data are handled. Peers can also be used for other content, and Replicator for anything that has to be
// fetched in the background.
//
// # Garbage collection during uploads
//
// A push consists of many requests: first the blobs, then the manifest. Two things keep GC from deleting a blob in
// between. First, requests that write, or that ask for a blob with HEAD, have to enter a gate, which GC closes. So no
// request is half done while GC runs. Second, GC keeps everything that was written, mounted or asked for with HEAD
// within Config.Grace, because a client that learned that a blob exists will not send it again. A stalled upload is
// aborted, so that it cannot block GC forever. Content that is being replicated is pinned until it is complete.
//
// GC deletes tags, then manifests, then content. So a crash can leave content without a name, which the next GC
// deletes, but never a name without content.
//
// # Goroutines
//
// Each transfer from a peer has two, which end before the last request that waits for it. Follow owns all others and
// ends with its context. distribution logs through the standard logger of logrus, and logs each 404 as an error. New
// silences that logger, and this package logs failed writes itself.
package registry
