package manifest

import (
	"strconv"

	"slipway/manifest/internal/tree"
)

// backupsMost is the most backups that a resource can keep.
const backupsMost = 100

// backups returns how many backups of a resource to keep: 0 if the manifest does not say, negative for none.
func (l *loader) backups(r *Resource) int {
	text := r.Options["backups"]
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	switch {
	case err != nil || n < 0 || n > backupsMost:
		l.Problem(r.node.Get("options", "backups"), "resource %s: backups must be how many are kept, from 0 to %d",
			tree.Short(string(r.Name)), backupsMost)
	case n == 0:
		return -1
	}
	return n
}
