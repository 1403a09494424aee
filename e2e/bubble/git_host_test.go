package bubble

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/server/git/githosts"
)

// forge is a Gitea in the bubble, whose repositories have the IDs 1 and 2. A commit has only a manifest. e2e/real has
// the real one.
type forge struct {
	r    *rack
	stop func()

	mu       sync.Mutex
	refuse   http.HandlerFunc // answers instead; nil does not
	names    map[string]string
	heads    map[string]string // by ID/branch
	files    map[string]string // by commit
	slow     time.Duration     // of a fetch
	pulls    map[int]map[string]any
	comments map[int][]map[string]any
	statuses map[string]map[string]string // by commit and name
	calls    int
	hooks    int
	secret   string
}

// newForge adds a git host to the rack. The caller must call stop.
func (r *rack) newForge(allow ...string) *forge {
	f := r.serveForge("127.0.0.1:3000")
	r.must(r.PutGitHost(r.ctx, api.GitHost{Kind: api.Gitea, URL: "http://127.0.0.1:3000", Allow: allow,
		HookURL: "https://" + httpAddr}, "TOPSECRET"))
	return f
}

// serveForge starts a git host at an address in the bubble. The caller must call stop.
func (r *rack) serveForge(addr string) *forge {
	f := &forge{r: r, names: map[string]string{"1": "acme/shop", "2": "other/shop"}, heads: map[string]string{},
		files: map[string]string{}, pulls: map[int]map[string]any{}, comments: map[int][]map[string]any{},
		statuses: map[string]map[string]string{}}
	l, web := newPipes(), &http.Server{Handler: f}
	r.mu.Lock()
	r.listeners[addr], r.forge = l, f
	r.mu.Unlock()
	go web.Serve(l) // until its Close
	f.stop = func() { web.Close() }
	return f
}

func (f *forge) with(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// composeFile begins the text of a commit that has a Compose file instead, with VERSION=dotenv in its .env.
const composeFile = "# Compose\n"

func (r *rack) fetchCommit(_ githosts.Repository, ctx context.Context, asked githosts.Fetch) (githosts.Fetched, error) {
	r.mu.Lock()
	f := r.forge
	r.mu.Unlock()
	f.mu.Lock()
	text, before, slow := f.files[asked.Commit], f.files[asked.Since], f.slow
	f.mu.Unlock()
	select {
	case <-ctx.Done():
		return githosts.Fetched{}, ctx.Err()
	case <-time.After(slow):
	}
	var files sourceFiles
	if json.Unmarshal([]byte(text), &files) == nil {
		return githosts.Fetched{}, os.CopyFS(asked.Into, os.DirFS(files.dir(r)))
	}
	name := "convox.yml"
	if strings.HasPrefix(text, composeFile) {
		name = "compose.yaml"
		if err := os.WriteFile(filepath.Join(asked.Into, ".env"), []byte("VERSION=dotenv\n"), 0o600); err != nil {
			return githosts.Fetched{}, err
		}
	}
	return githosts.Fetched{Unchanged: text == before}, os.WriteFile(filepath.Join(asked.Into, name), []byte(text), 0o600)
}

func (f *forge) commit(manifest string) (commit string) {
	f.with(func() {
		commit = fmt.Sprintf("%x", sha1.Sum(fmt.Append(nil, len(f.files))))
		f.files[commit] = manifest
	})
	return commit
}

// push makes a commit the head of main in repository 1. No webhook tells of that.
func (f *forge) push(manifest string) (commit string) {
	commit = f.commit(manifest)
	f.with(func() { f.heads["1/main"] = commit })
	return commit
}

// propose opens or changes a pull request from the branch main of a repository.
func (f *forge) propose(number, from int, manifest string) (commit string) {
	commit = f.commit(manifest)
	f.with(func() {
		f.pulls[number] = map[string]any{"number": number, "state": "open", "title": "<b>\x1b[31m$(id)\nmore",
			"base": map[string]any{"ref": "main"}, "updated_at": commit,
			"head": map[string]any{"ref": "main", "sha": commit, "repo": map[string]int{"id": from}}}
	})
	return commit
}

func (f *forge) say(pull int, user, text string) {
	f.comments[pull] = append(f.comments[pull],
		map[string]any{"id": pull*100 + len(f.comments[pull]), "body": text, "user": map[string]string{"login": user}})
	f.pulls[pull]["updated_at"] = fmt.Sprint(time.Now(), len(f.comments[pull]))
}

func (f *forge) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	f.calls++
	refuse := f.refuse
	f.mu.Unlock()
	if refuse != nil {
		refuse(w, r)
		return
	}
	f.serve(w, r)
}

func (f *forge) serve(w http.ResponseWriter, r *http.Request) {
	var in struct {
		Body, State, Context string
		Config               struct{ Secret string }
	}
	_ = json.NewDecoder(r.Body).Decode(&in) // most calls have none
	f.mu.Lock()
	out := f.answer(r.Method, strings.TrimPrefix(r.URL.Path, "/api/v1"), in.Body, in.Context, in.State, in.Config.Secret)
	text, _ := json.Marshal(out) // they are maps and lists
	f.mu.Unlock()
	if out == nil {
		http.NotFound(w, r)
		return
	}
	_, _ = w.Write(text) // the rack may have left
}

func (f *forge) answer(method, path, body, name, state, secret string) any {
	type object = map[string]any
	id, rest := "", ""
	for known, full := range f.names {
		if path == "/repositories/"+known || path == "/repos/"+full {
			return object{"id": json.Number(known), "full_name": full, "default_branch": "main"}
		}
		if after, ok := strings.CutPrefix(path, "/repos/"+full+"/"); ok {
			id, rest = known, after
		}
	}
	words := strings.Split(rest+"//", "/")
	number, _ := strconv.Atoi(words[1]) // 0 if it is none
	switch call := method + " " + words[0]; {
	case path == "/user":
		return object{"login": "bot"}
	case call == "GET branches" && f.heads[id+"/"+words[1]] != "":
		return object{"name": words[1], "commit": object{"id": f.heads[id+"/"+words[1]], "author": object{"username": "ann"}}}
	case call == "GET hooks":
		return []int{}
	case call == "POST hooks":
		f.hooks, f.secret = f.hooks+1, secret
		return object{}
	case call == "POST statuses":
		if f.statuses[words[1]] == nil {
			f.statuses[words[1]] = map[string]string{}
		}
		f.statuses[words[1]][name] = state
		return object{}
	case call == "GET commits":
		all := []object{}
		for name, state := range f.statuses[words[1]] {
			all = append(all, object{"context": name, "status": state})
		}
		return object{"statuses": all}
	case call == "GET teams":
		return []int{}
	case call == "GET pulls" && number == 0:
		all := []object{}
		for _, p := range f.pulls {
			all = append(all, p)
		}
		return all
	case call == "GET collaborators" && words[1] == "unknown":
		return "no answer that the rack can read"
	case call == "GET collaborators":
		return object{"permission": map[string]string{"ann": "write", "bot": "admin", "stranger": "read"}[words[1]]}
	case call == "GET issues":
		return append([]object{}, f.comments[number]...)
	case call == "POST issues" && f.pulls[number] != nil:
		f.say(number, "bot", body)
		return f.comments[number][len(f.comments[number])-1]
	case call == "PATCH issues":
		number, _ = strconv.Atoi(words[2]) // the rack has it from here
		f.comments[number/100][number%100]["body"] = body
		return object{}
	}
	return nil
}

// deliver sends a webhook, and returns the status of the answer. secret "" leaves out the signature.
func (f *forge) deliver(secret, body string, size int64) int {
	f.r.t.Helper()
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		ExpectContinueTimeout: time.Minute,
		DialContext:           func(ctx context.Context, _, addr string) (net.Conn, error) { return f.r.dial(ctx, addr) }}}
	defer c.CloseIdleConnections()
	req, err := http.NewRequest(http.MethodPost, "https://"+httpAddr+"/hooks/git/gitea", io.NopCloser(strings.NewReader(body)))
	if f.r.must(nil, err); size > 0 {
		req.ContentLength = size
		req.Header.Set("Expect", "100-continue")
	}
	if mac := hmac.New(sha256.New, []byte(secret)); secret != "" {
		mac.Write([]byte(body))
		req.Header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
	}
	answer, err := c.Do(req)
	f.r.must(nil, err)
	defer answer.Body.Close()
	return answer.StatusCode
}
