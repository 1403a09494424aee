package source

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"slipway/api"
)

// checkout remembers the values that a directory's env files had when it was last deployed, so that a value which was
// changed there can be told from one that is stale. It stores salted hashes, in the user's state directory.
type checkout struct {
	// home is the directory with the records of all checkouts.
	home, dir string
	// idFile is in the git directory, if there is one. A new clone at the same path lacks it, and so has no history.
	idFile string
}

// deployedValues is the record of one checkout and one app.
type deployedValues struct {
	Salt   string            `json:"salt"`
	Hashes map[string]string `json:"hashes"` // by name
}

// openCheckout returns the checkout of a directory; nil if the user has no directory for its records.
func openCheckout(env map[string]string, dir string, git func(...string) (string, error)) *checkout {
	state := cmp.Or(env["XDG_STATE_HOME"], env["LOCALAPPDATA"], filepath.Join(env["HOME"], ".local", "state"))
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil || !filepath.IsAbs(state) {
		return nil
	}
	c := &checkout{home: filepath.Join(state, "slipway", "checkouts"), dir: dir}
	if out, err := git("rev-parse", "--absolute-git-dir"); err == nil {
		c.idFile = filepath.Join(strings.TrimSpace(out), "slipway-checkout")
	}
	return c
}

// path returns the file with the record for an app. Its creation time tells the app from others with the same name.
func (c *checkout) path(app api.AppInfo) string {
	id, _ := os.ReadFile(c.idFile) // without it, there is no record yet
	name := sha256.Sum256(fmt.Appendf(nil, "%s\x00%s\x00%s\x00%d", id, c.dir, app.Name, app.Created.UnixNano()))
	return filepath.Join(c.home, fmt.Sprintf("%.16x.json", name))
}

// load returns the record for an app. It is empty if there is none or if it is damaged, so the app keeps its values.
func (c *checkout) load(app api.AppInfo) (d deployedValues) {
	text, err := os.ReadFile(c.path(app))
	if err != nil || json.Unmarshal(text, &d) != nil || d.Salt == "" || d.Hashes == nil {
		return deployedValues{Salt: rand.Text(), Hashes: map[string]string{}}
	}
	return d
}

// remember adds the values that the checkout has now to the record for an app.
func (c *checkout) remember(app api.AppInfo, values map[string]string) error {
	if _, err := os.Stat(c.idFile); c.idFile != "" && err != nil {
		if err := os.WriteFile(c.idFile, []byte(rand.Text()+"\n"), 0o600); err != nil {
			return err
		}
	}
	d := c.load(app)
	for name, value := range values {
		d.Hashes[name] = d.hash(name, value)
	}
	text, err := json.Marshal(d)
	if err := cmp.Or(err, os.MkdirAll(c.home, 0o700)); err != nil {
		return err
	}
	f, err := os.CreateTemp(c.home, "new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // unless it was renamed
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), c.path(app))
}

func (d deployedValues) hash(name, value string) string {
	mac := hmac.New(sha256.New, []byte(d.Salt))
	mac.Write([]byte(name + "=" + value))
	return hex.EncodeToString(mac.Sum(nil))
}

// had implements compose.Options.Had.
func (d deployedValues) had(name, value string) (same, known bool) {
	hash, known := d.Hashes[name]
	return hash == d.hash(name, value), known
}
