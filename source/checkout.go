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
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/source/compose"
)

// checkout remembers the values that a directory's env files had when it was last deployed, so that a value which was
// changed there can be told from one that is stale. It stores salted hashes, in the user's state directory.
type checkout struct {
	// home is the directory with the records of all checkouts.
	home, dir string
	// idFile is in the git directory, if there is one. A new clone at the same path lacks it, and so has no history.
	idFile string
	// failed are the app's releases whose deployment has failed, and env has its variables.
	failed []api.ReleaseID
	env    map[string]string
}

// deployedValues is the record of one checkout and one app.
type deployedValues struct {
	Salt   string            `json:"salt"`
	Hashes map[string]string `json:"hashes"` // by name
	// Release is the one that got the values. Before has the hashes that they replaced, or "" if there was none.
	Release api.ReleaseID     `json:"release,omitempty"`
	Before  map[string]string `json:"before,omitempty"`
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
	if slices.Contains(c.failed, d.Release) {
		d.forgetLost(c.env)
	}
	return d
}

// forgetLost takes back the values that the app has not kept because their deployment failed. They then count as
// changed in the checkout again, and the next deployment brings them once more.
func (d deployedValues) forgetLost(env map[string]string) {
	sent := maps.Clone(d.Hashes)
	for key, hash := range d.Before {
		name := strings.TrimPrefix(key, compose.InFile)
		switch {
		case d.hash(name, env[name]) == sent[name]:
		case hash == "":
			delete(d.Hashes, key)
		default:
			d.Hashes[key] = hash
		}
	}
}

// remember adds the values that the checkout has now to the record for an app.
func (c *checkout) remember(app api.AppInfo, release api.ReleaseID, values map[string]string) error {
	if _, err := os.Stat(c.idFile); c.idFile != "" && err != nil {
		if err := os.WriteFile(c.idFile, []byte(rand.Text()+"\n"), 0o600); err != nil {
			return err
		}
	}
	d := c.load(app)
	d.Release, d.Before = release, map[string]string{}
	for name, value := range values {
		if hash := d.hash(name, value); hash != d.Hashes[name] {
			d.Before[name], d.Hashes[name] = d.Hashes[name], hash
		}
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
