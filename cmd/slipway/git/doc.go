// Package git has the commands with which a push deploys. The remote has no repository, whose branches could differ
// from the rack. Git runs this program in the place of git-receive-pack, on the same machine. It tells git which commit
// is live, so git itself asks for --force if a push lacks that one. Then it deploys what git has chosen, from the
// user's own repository. No hook is involved, and the rack needs no git.
package git
