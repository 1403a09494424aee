package proposals

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"go.yaml.in/yaml/v3"

	"slipway/e2e/reader"
	"slipway/e2e/rig"
)

// typeStartPages follows the start pages about frameworks. Each shows the manifest that slipway init writes for its app.
func typeStartPages(t *testing.T, r *rig.Test) {
	for _, c := range []struct {
		page, app string
		rest      func(*reader.Reader, *reader.Page) (out, want string)
	}{
		{"rails.md", "sidekiq", restOfRails},
		{"django.md", "pages/django", restOfDjango},
		{"nextjs.md", "nextdb", restOfNext},
		{"laravel.md", "pages/laravel", restOfLaravel},
	} {
		t.Run("docs/"+c.page, func(t *testing.T) {
			r := r.On(t)
			app, err := txtar.ParseFile("testdata/" + c.app + ".txtar")
			if err != nil {
				t.Fatal(err)
			}
			name := "my-" + strings.TrimSuffix(c.page, ".md")
			user := reader.New(r, source(r, name, app))
			page := user.Open(c.page)
			page.Through("slipway init")
			sameManifest(t, page.Blocks("yaml")[0], filepath.Join(user.Dir, "slipway.yml"))
			hasBaseImages(t, user.Dir)
			page.Through("slipway deploy")
			defer r.Must("apps", "remove", name, "--yes")
			first := line.FindStringSubmatch(string(app.Comment))
			if status, text := get(r, name, first[2]); !strings.Contains(text, first[3]) {
				t.Errorf("GET %s answers %s:\n%s", first[2], status, text)
			}
			if out, want := c.rest(user, page); !strings.Contains(out, want) {
				t.Errorf("%q is not in:\n%s", want, out)
			}
		})
	}
}

// sameManifest compares what a page shows with a file. Comments and the layout do not count.
func sameManifest(t *testing.T, shown, file string) {
	t.Helper()
	written, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var got, want map[string]any
	if yaml.Unmarshal(written, &got) != nil || yaml.Unmarshal([]byte(shown), &want) != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the page shows another manifest than this:\n%s", written)
	}
}

func restOfRails(user *reader.Reader, page *reader.Page) (out, want string) {
	user.Write("config/master.key", "0123456789abcdef0123456789abcdef")
	user.Type(page.Mentioned(`slipway env set RAILS_MASTER_KEY="$(cat config/master.key)" --promote`))
	return user.Type(page.Mentioned("slipway run web -- bundle exec rails console"),
		reader.Answer{Prompt: "> ", Line: `puts ENV["RAILS_MASTER_KEY"]; exit`}), "0123456789abcdef"
}

func restOfDjango(user *reader.Reader, page *reader.Page) (out, want string) {
	const password = "a long and rare phrase"
	page.Through("createsuperuser",
		reader.Answer{Prompt: "Username", Line: "boss"}, reader.Answer{Prompt: "Email", Line: "boss@example.com"},
		reader.Answer{Prompt: "Password:", Line: password}, reader.Answer{Prompt: "(again)", Line: password})
	const ask = "from django.contrib.auth.models import User; print(User.objects.get(is_superuser=True).email); exit()"
	return user.Type(page.Mentioned("slipway run web -- python manage.py shell"), reader.Answer{Prompt: ">>> ", Line: ask}),
		"boss@example.com"
}

func restOfNext(user *reader.Reader, page *reader.Page) (out, want string) {
	user.Write("app/api/page.js", "export default function Page() { return <p>{process.env.NEXT_PUBLIC_API_URL}</p> }")
	user.Type("sed -i '/^RUN .*build/i " + strings.TrimSpace(page.Blocks("dockerfile")[0]) + "' Dockerfile")
	page.Through("slipway deploy")
	return user.Type("curl -k https://web.my-nextjs.localhost/api"), "<p>https://api.example.com</p>"
}

func restOfLaravel(user *reader.Reader, page *reader.Page) (out, want string) {
	user.Type(page.Mentioned("slipway run web -- php artisan tinker"))
	page.Instead("…", "b2xkIGtleQ==")
	page.Through("env set")
	user.Type("slipway deploy -a shop")
	return user.Type("slipway exec web -a shop -- printenv APP_KEY && slipway apps remove shop --yes"), "base64:b2xkIGtleQ=="
}
