package source

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// withGit is a terminal whose environment lets git run.
type withGit struct{ Silent }

func (*withGit) Environ() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1"}
}

// screened runs a script in a new directory, and returns what a deployment of it sends. Empty files end with "=".
func screened(t *testing.T, script string, r Request) (string, error) {
	t.Helper()
	r.Dir = t.TempDir()
	c := exec.Command("sh", "-ec", script)
	c.Dir, c.Env = r.Dir, new(withGit).Environ()
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m, err := Read(t.Context(), &withGit{}, r)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.ScreenSecrets(t.Context(), &withGit{}, r); err != nil {
		return "", err
	}
	src, err := open(r.Dir, m, nil)
	if err != nil {
		t.Fatal(err)
	}
	headers, _ := sentOf(t, src)
	sent := " "
	for _, name := range filesOf(headers) {
		if headers[name].Size == 0 {
			name += "="
		}
		sent += name + " "
	}
	return sent, nil
}

func TestUntrackedSecretsStayOutOfImages(t *testing.T) {
	t.Parallel()
	const (
		files   = "printf 'FROM scratch\\nCOPY . /w/\\n' > Dockerfile; echo KEY=hunter22 > .env; "
		app     = files + "echo 'services: {web: {build: .}}' > slipway.yml; "
		repo    = app + "git init -q; "
		key     = "echo '-----BEGIN PRIVATE KEY-----' > "
		compose = files + "echo 'services: {web: {build: ., "
		node    = `git init -q; echo '{"scripts":{"start":"node server.js"}}' > package.json; echo node_modules > .gitignore
			echo 'require("http").createServer().listen(process.env.PORT)' > server.js; echo KEY=hunter22 > .env.production; `
		withDB = files + `printf 'POSTGRES_USER=shop\nPOSTGRES_PASSWORD=test\nSTRIPE_KEY=sk_test_1\n' > .env
			echo 'services:
  db: {image: "postgres:16", environment: [POSTGRES_USER, "POSTGRES_PASSWORD=${POSTGRES_PASSWORD}"]}
  web: {build: ., environment: [STRIPE_KEY, `
		refusal = "add the line .env at the end of .dockerignore; to keep it in the image, add !.env"
	)
	for name, c := range map[string]struct {
		script, sent, unsent, refused string
		request                       Request
	}{
		"ignored by git":    {script: repo + "echo .env > .gitignore", refused: refusal},
		"not yet ignored":   {script: repo, refused: refusal},
		"no repository":     {script: app, refused: refusal},
		"an upload":         {script: repo + "git add .", request: Request{Upload: true}, refused: refusal},
		"a commit":          {script: app, request: Request{Compose: ComposeFlags{Pushed: true}}, sent: ".env"},
		"tracked":           {script: repo + "git add .env", sent: ".env"},
		"left out":          {script: repo + "echo .env > .dockerignore", unsent: ".env"},
		"kept":              {script: repo + "echo '!.env' > .dockerignore", sent: ".env"},
		"copied by name":    {script: repo + "printf 'FROM a\\nCOPY .env /\\n' > Dockerfile", sent: ".env"},
		"not copied":        {script: repo + "printf 'FROM a\\nCOPY src /\\n' > Dockerfile", unsent: ".env"},
		"behind a link":     {script: repo + "printf 'FROM a\\nCOPY l /\\n' > Dockerfile; ln -s .env l", sent: ".env"},
		"no secret in it":   {script: repo + "printf 'PORT=80\\nVITE_A=b\\n' > .env", sent: ".env"},
		"a service account": {script: repo + "rm .env; " + key + "gcp.json", refused: "!gcp.json"},
		"others that are untracked": {script: repo + "mv .env .env.example; mkdir dist testdata; echo dist > .gitignore; " +
			"echo x > dist/a.js; " + key + "testdata/a.pem", sent: ".env.example dist/a.js testdata/a.pem"},
		"an archive of a repository": {script: app + "mv .env .env.production; echo .env > .gitignore", sent: ".env.production"},
		"another context": {script: repo + "mkdir api; cp .env Dockerfile api; echo 'services: {web: {build: api}}' > slipway.yml",
			refused: "To leave api/.env out, add the line .env at the end of api/.dockerignore"},
		"an env_file":         {script: compose + "env_file: .env}}' > compose.yaml", sent: ".env="},
		"Compose's .env":      {script: compose + "environment: [\"URL=a:${KEY}\"]}}' > compose.yaml", sent: ".env="},
		"more than that":      {script: compose + "environment: [KEY]}}' > compose.yaml; echo OWN=secret >> .env", refused: refusal},
		"read by a build":     {script: compose + "env_file: .env}}' > compose.yaml; echo VITE_A=b >> .env", refused: refusal},
		"a Compose secret":    {script: compose + "secrets: [s]}}\nsecrets: {s: {file: s.txt}}' > compose.yaml; mv .env s.txt", sent: "s.txt="},
		"for another service": {script: withDB + "POSTGRES_USER]}' > compose.yaml", refused: refusal},
		"a URL from its values": {sent: ".env=",
			script: withDB + `"DATABASE_URL=postgres://${POSTGRES_USER}:${POSTGRES_PASSWORD}@db/shop"]}' > compose.yaml`},
		"derived, with .envrc":   {script: node + "echo 'export SECRET_KEY=abc' > .envrc", unsent: ".envrc"},
		"a token for npm":        {script: repo + "rm .env; echo '//r.example/:_authToken=abc' > .npmrc", refused: "!.npmrc"},
		"derived, and excluded":  {script: node + "echo .env.production >> .git/info/exclude", unsent: ".env.production"},
		"derived, and a class":   {script: node + "echo '.env.[!e]*' >> .gitignore", unsent: ".env.production"},
		"derived, and tracked":   {script: node + "git add .", sent: ".env.production"},
		"derived, with its list": {script: node + "echo tmp > .dockerignore", unsent: ".env.production"},
		"derived, with a key":    {script: node + key + "gcp.json", refused: "so begin it with these lines: .git .env"},
	} {
		t.Run(name, func(t *testing.T) {
			sent, err := screened(t, c.script, c.request)
			if (err != nil) != (c.refused != "") || !strings.Contains(fmt.Sprint(err), c.refused) {
				t.Fatalf("the error is %v, want %q; sent: %s", err, c.refused, sent)
			}
			for name := range strings.FieldsSeq(c.sent) {
				if !strings.Contains(sent, " "+name+" ") {
					t.Errorf("%s is not among: %s", name, sent)
				}
			}
			if c.unsent != "" && strings.Contains(sent, " "+c.unsent) {
				t.Errorf("%s is among: %s", c.unsent, sent)
			}
		})
	}
}
