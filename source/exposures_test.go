package source

import (
	"errors"
	"fmt"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

// onRack returns the request for an app that has some variables.
func onRack(dir string, env map[string]string) Request {
	earlier := func() (Release, error) { return Release{ID: "none", Env: env}, nil }
	return Request{Dir: dir, App: "shop", Upload: true, Earlier: earlier}
}

func TestAnExposedAppIsNotPublished(t *testing.T) {
	const image = "FROM example/base\nCOPY . .\nEXPOSE 3000\n"
	const serves = image + "CMD [\"serve\"]\n"
	for name, c := range map[string]struct {
		files  tree
		advice string
		keep   map[string]string // the variables that decide it; nil if none do
	}{
		"Dockerfile": {tree{"Dockerfile": serves + "ENV FLASK_DEBUG=1\n"}, "slipway env set FLASK_DEBUG=0",
			map[string]string{"FLASK_DEBUG": "1"}},
		"Compose": {tree{"compose.yaml": "services: {web: {image: a, ports: [80], environment: [RAILS_ENV=development]}}"},
			"slipway env set RAILS_ENV=development", map[string]string{"RAILS_ENV": "development"}},
		"env file": {tree{"compose.yaml": "services: {web: {image: a, ports: [80], env_file: .env}}", ".env": "APP_DEBUG=true"},
			"slipway env set APP_DEBUG=true", map[string]string{"APP_DEBUG": "false"}},
		"Yii": {tree{"Dockerfile": serves, "composer.json": "{}", "yii": "", "web/index.php": "define('YII_DEBUG', true);"},
			"set YII_DEBUG to false", nil},
		"seeds": {tree{"Dockerfile": image + "CMD rails db:prepare && rails server\n", "Gemfile": `gem "rails"`,
			"config/application.rb": "", "db/seeds.rb": `User.create!(password: "letmein")`}, "ENV.fetch", nil},
		"Django": {tree{"Dockerfile": serves + "RUN apt-get install cron\n", "requirements.txt": "django",
			"manage.py":        `os.environ.setdefault("DJANGO_SETTINGS_MODULE", "shop.settings") # django`,
			"shop/settings.py": "DEBUG = True\nALLOWED_HOSTS = ['*']\n"}, "shop.settings has DEBUG = True", nil},
	} {
		t.Run(name, func(t *testing.T) {
			dir := writeTree(t, t.TempDir(), c.files)
			_, err := Read(t.Context(), &Silent{}, onRack(dir, nil))
			if !errors.Is(err, ErrExposed) {
				t.Fatalf("the first deployment is not refused: %v", err)
			}
			mentions(t, fmt.Sprint(err), c.advice)
			if c.keep != nil {
				deployed(t, onRack(dir, c.keep))
			}
			local, started, live := onRack(dir, nil), onRack(dir, nil), onRack(dir, nil)
			local.LocalRack, started.Development = true, true
			deployed(t, started)
			_, live.Known = deployed(t, local)
			m, _ := deployed(t, live)
			mentions(t, m.Text, "!internal")
		})
	}
}

func TestDebuggingWithoutAURLIsDeployed(t *testing.T) {
	const text = "services: {worker: {image: a, environment: [APP_DEBUG=1]}, web: {image: a, ports: [80], environment: [DEBUG=1]}}"
	deployed(t, onRack(writeTree(t, t.TempDir(), tree{"compose.yaml": text}), nil))
}

func TestOnlySomeFrameworksDebugByAppEnv(t *testing.T) {
	files := tree{"compose.yaml": "services: {web: {build: ., ports: [80], env_file: .env}}", ".env": "APP_ENV=dev",
		"Dockerfile": dockerfile}
	deployed(t, onRack(writeTree(t, t.TempDir(), files), nil))
	files["symfony.lock"] = "{}"
	if _, err := Read(t.Context(), &Silent{}, onRack(writeTree(t, t.TempDir(), files), nil)); !errors.Is(err, ErrExposed) {
		t.Errorf("Symfony's profiler is published: %v", err)
	}
}

func TestAWrittenManifestWithholdsAnExposedApp(t *testing.T) {
	dir := writeTree(t, t.TempDir(), tree{
		"Dockerfile": dockerfile + "ENV APP_DEBUG=true\n", "composer.json": "{}", "yii": "",
		"web/index.php": "define('YII_DEBUG', true); link(getenv('APP_URL'));",
	})
	m, err := Derive(t.Context(), &Silent{}, Request{Dir: dir, WritesManifest: true})
	if err != nil {
		t.Fatal(err)
	}
	_, err = manifest.Load(m.Text, manifest.Options{})
	mentions(t, fmt.Sprint(err), "required env: APP_DEBUG")
	loaded, err := manifest.Load(m.Text, manifest.Options{Env: map[string]string{"APP_DEBUG": "false"}})
	if err == nil {
		err = loaded.CheckSlips()
	}
	if err != nil || loaded.Services[0].Spec.Routed() {
		t.Errorf("%v, want a service without a URL:\n%s", err, m.Text)
	}
}

func TestOnlyANewAppIsSwitchedToProduction(t *testing.T) {
	files := nodeApp("22")
	dir := writeTree(t, t.TempDir(), files)
	_, older := deployed(t, Request{Dir: dir})
	files["config.js"] = "const stage = process.env.APP_ENV || 'development'"
	_, newer := deployed(t, Request{Dir: writeTree(t, dir, files)})
	for want, known := range map[string]api.ManifestInfo{"!APP_ENV": older, "APP_ENV=production": newer} {
		m, _ := deployed(t, Request{Dir: dir, Known: known})
		mentions(t, m.Text, want)
	}
}
