package develop

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// watches returns how many watches the programs of this user have, and how many they may have.
func watches() (used, limit int) {
	text, err := os.ReadFile("/proc/sys/fs/inotify/max_user_watches")
	if err != nil {
		return 0, 0
	}
	if limit, err = strconv.Atoi(strings.TrimSpace(string(text))); err != nil {
		return 0, 0
	}
	infos, _ := filepath.Glob("/proc/[0-9]*/fdinfo/*") // the pattern is well formed
	for _, info := range infos {
		link, err := os.Readlink(strings.Replace(info, "/fdinfo/", "/fd/", 1))
		if err != nil || link != "anon_inode:inotify" { // those of other users cannot be read
			continue
		}
		if text, err := os.ReadFile(info); err == nil {
			used += bytes.Count(text, []byte("inotify wd:"))
		}
	}
	return used, limit
}
