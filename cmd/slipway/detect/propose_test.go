package detect

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"slipway/api"
	"slipway/cmd/slipway/develop/recipe"
	"slipway/manifest"
)

// files returns a directory. Each line of text is a name, and after a space its content; \n is a newline.
func files(text string) fstest.MapFS {
	dir := fstest.MapFS{}
	for line := range strings.Lines(strings.TrimSpace(text)) {
		name, content, _ := strings.Cut(strings.TrimSpace(line), " ")
		dir[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(content, `\n`, "\n"))}
	}
	return dir
}

func TestApps(t *testing.T) {
	secrets := map[string]string{"SECRET": "x", "APP_KEY": "x", "SECRET_KEY_BASE": "x", "RAILS_MASTER_KEY": "x", "SHOP_SECRET_KEY": "x"}
	for name, c := range map[string]struct {
		files string
		// docker and yaml are texts that the files must contain; what one change means is in effect.
		docker, yaml []string
		effect       map[string]string
	}{
		"go": {`go.mod module x\n\ngo 1.26.8\n\nrequire github.com/jackc/pgx/v5 v5.7.0
			go.sum x
			main.go package main\nfunc main() { http.ListenAndServe(":4000", nil) }`,
			[]string{"FROM golang:1.26 ", "COPY go.mod go.sum ./", "-o /out/x .\n"},
			[]string{"port: 4000", "resources: [database]", "type: postgres"}, map[string]string{"main.go": "rebuild"}},
		"go, one program below cmd": {`go.mod module x\ngo 1.25
			cmd/serve/main.go package main
			lib.go package lib`,
			[]string{"golang:1.25 ", "COPY go.mod ./", "./cmd/serve\n"}, []string{"port: 8080"}, nil},
		"go that reads files": {`go.mod module x\ngo 1.26\nrequire github.com/mattn/go-sqlite3 v1.14.0\nreplace example.com/a => ./a
			main.go package main\nvar a = template.ParseGlob("templates/*.html")\nvar b = http.Dir("./static")\nfunc main() { mux.HandleFunc("GET /healthz", x) }
			templates/a.html x
			static/a.css x
			README.md x`,
			[]string{"COPY . .\nRUN go mod download\n", "CGO_ENABLED=1", "RUN chown 1000 .\nCOPY static static\nCOPY templates templates\n"},
			[]string{"health: /healthz"}, map[string]string{"README.md": "rebuild"}},
		"go with vendor": {`go.mod module x
			vendor/modules.txt x
			main.go package main\nfunc main() { redis("localhost:6379"); http.HandleFunc("/", x); listen(":8081") }`,
			[]string{"WORKDIR /src\nCOPY . .\nRUN --mount"}, []string{"port: 8081\n"}, nil},
		"django with sqlite": {`manage.py x
			requirements.txt Django\nwhitenoise\ngunicorn
			shop/settings.py ROOT_URLCONF = "shop.urls"\nWSGI_APPLICATION = "shop.wsgi.application"\nSECRET_KEY = os.environ["SHOP_SECRET_KEY"]\nSTATIC_ROOT = "s"\nENGINE = "django.db.backends.sqlite3"
			shop/urls.py urlpatterns = [path("admin/", admin.site.urls)]`,
			[]string{"RUN SHOP_SECRET_KEY=unused python manage.py collectstatic --noinput\n", "migrate --noinput && chown -R 1000 .\nUSER 1000"},
			[]string{"- SHOP_SECRET_KEY\n", "health: {tcp: true}"}, nil},
		"uv without a server": {`pyproject.toml [project]\nrequires-python = ">=3.14"\ndependencies = ["flask", "psycopg"]
			uv.lock x
			app.py @app.get("/")`, []string{"python:3.14-slim", "install --no-install-recommends -y gcc libpq-dev ", "RUN uv pip install --no-cache gunicorn\n"},
			[]string{"port: 8000\n    resources"}, nil},
		"python below the usual version": {`pyproject.toml [tool.poetry.dependencies]\npython = ">=3.9,<3.12"
			poetry.lock x
			requirements.txt -r base.txt`, []string{"python:3.11-slim", "poetry install"}, nil, nil},
		"python with more lists": {`requirements.txt -r base.txt
			main.py x`, []string{"COPY . .\nRUN pip install --no-cache-dir -r requirements.txt\n"}, nil, nil},
		"rails with sqlite": {`Gemfile gem "rails"\ngem "sqlite3"
			config/application.rb x
			config/credentials.yml.enc x
			config/database.yml database: storage/production.sqlite3
			yarn.lock x
			package.json {}`, []string{"npm install -g yarn", `CMD ["sh", "-c", "bundle exec rails db:prepare && exec bundle exec rails server`},
			[]string{"- RAILS_MASTER_KEY\n", "health: {tcp: true}", "- storage:/app/storage"}, nil},
		"rails with its own dockerfile": {`Dockerfile FROM ruby\nWORKDIR /rails\nEXPOSE 80
			Gemfile gem "rails"\ngem "sqlite3"
			config/application.rb x
			config/credentials.yml.enc x
			config/database.yml database: storage/production.sqlite3
			config/routes.rb get "up" => "rails/health#show"`, nil,
			[]string{"port: 80", "health: /up", "- RAILS_MASTER_KEY\n", "- storage:/rails/storage"}, nil},
		"laravel with sqlite": {`composer.json {"require": {"php": "^8.2"}}
			artisan x
			public/index.php x
			bootstrap/app.php ->withRouting(health: '/up')
			database/migrations/1.php x`, []string{"php artisan migrate --force && chown -R www-data storage && exec apache2-foreground"},
			[]string{"health: /up", "- APP_KEY\n", "- storage:/var/www/html/storage/app"}, nil},
		"django with pages": {`manage.py x
			package.json {}
			requirements.txt Django==5\npsycopg[binary]\ngunicorn
			.python-version 3.12.4
			shop/settings/base.py WSGI_APPLICATION = 'shop.wsgi.application'`,
			[]string{"python:3.12-slim", `CMD ["gunicorn", "--bind", "0.0.0.0:8000", "shop.wsgi:application"]`, `"runserver", "0.0.0.0:8000"`},
			[]string{"port: 8000", "type: postgres"}, map[string]string{"requirements.txt": "rebuild", "shop/views.py": "/app/shop/views.py"}},
		"flask": {`requirements.txt flask
			.python-version # of the project\n3.12
			app.py x`, []string{"python:3.12-slim", "pip install --no-cache-dir gunicorn", `"app:app"`}, nil, map[string]string{"app.py": "/app/app.py"}},
		"flask with a function": {`requirements.txt flask\ngunicorn
			run.py from shop import thing
			shop/__init__.py def create_app(config=None):\n    app = Flask(__name__)`,
			[]string{`CMD ["gunicorn", "--bind", "0.0.0.0:8000", "shop:create_app()"]`}, nil, nil},
		"flask that another file makes": {`requirements.txt flask\ngunicorn
			blog.py from app import create_app\napp = create_app()
			app/__init__.py def create_app():
			app/tasks.py app = create_app()`, []string{`"0.0.0.0:8000", "blog:app"]`}, nil, nil},
		"fastapi in a package": {`requirements.txt fastapi\nuvicorn
			app/celery.py app = Celery("x")
			app/main.py api: FastAPI = FastAPI()\n@app.get("/")`, []string{`CMD ["uvicorn", "app.main:api", "--host"`}, nil, nil},
		"fastapi that a function makes": {`requirements.txt fastapi[standard]
			app/main.py def get_app():\n    return FastAPI()\n\napp = get_app()`, []string{`CMD ["uvicorn", "app.main:app", "--host"`}, nil, nil},
		"fastapi with uv": {`pyproject.toml [project]\ndependencies = ["fastapi", "uvicorn"]
			uv.lock x
			main.py x`, []string{"uv sync --locked", `CMD ["uvicorn", "main:app", "--host", "0.0.0.0", "--port", "8000"]`}, nil,
			map[string]string{"uv.lock": "rebuild", "main.py": "/app/main.py"}},
		"node": {`package.json {"scripts": {"start": "node server.js", "dev": "nodemon server.js"}, "engines": {"node": ">=22.3"}, "dependencies": {"pg": "8", "ioredis": "5"}}
			package-lock.json {}
			server.js app.listen(process.env.PORT || 5000)`,
			[]string{"node:22-slim", "RUN npm ci", `CMD ["node", "server.js"]`, `CMD ["node_modules/.bin/nodemon", "server.js"]`},
			[]string{"port: 5000", "type: postgres", "type: redis", "resources: [database, redis]"},
			map[string]string{"package.json": "rebuild", "server.js": "/app/server.js"}},
		"next": {`package.json {"scripts": {"start": "next start", "dev": "next dev", "build": "next build"}, "dependencies": {"next": "15"}}
			pnpm-lock.yaml x
			.nvmrc v20`, []string{"node:20-slim", "pnpm install --frozen-lockfile", "RUN npm run build", `CMD ["node_modules/.bin/next", "start"]`},
			[]string{"port: 3000"}, map[string]string{"app/page.js": "/app/app/page.js"}},
		"next without a server": {`package.json {"scripts": {"start": "next start", "build": "next build"}, "dependencies": {"next": "16"}}
			next.config.mjs export default { output: 'export' }`, []string{"COPY --from=build /app/out "}, []string{"port: 8080"}, nil},
		"vite with its own server": {`package.json {"scripts": {"start": "vite", "build": "vite build"}, "devDependencies": {"vite": "8"}}`,
			[]string{"COPY --from=build /app/dist "}, []string{"port: 8080"}, nil},
		"a script that sets variables": {`package.json {"scripts": {"start": "NODE_ENV=production A=b next start -p 4100"}, "dependencies": {"next": "16"}}`,
			[]string{`CMD ["env", "NODE_ENV=production", "A=b", "node_modules/.bin/next", "start", "-p", "4100"]`}, []string{"port: 4100"}, nil},
		"nest with prisma": {`package.json {"scripts": {"start": "nest start", "start:dev": "nest start --watch", "start:prod": "node dist/main", "build": "nest build"}, "devDependencies": {"prisma": "6"}}`,
			[]string{"install --no-install-recommends -y openssl ", "COPY . .\nRUN node_modules/.bin/prisma generate\n", `CMD ["node", "dist/main"]`, `bin/nest", "start", "--watch"]`}, nil, nil},
		"pnpm of an older lock file": {`package.json {"main": "a.js"}
			a.js x
			.npmrc x
			pnpm-lock.yaml lockfileVersion: '6.0'`, []string{"COPY package.json pnpm-lock.yaml .npmrc ./\nRUN npm install -g pnpm@8 &&"}, nil, nil},
		"yarn 4 and a package of the app": {`package.json {"scripts": {"start": "node dist/a.js"}, "packageManager": "yarn@4.9.1+sha512.abc", "dependencies": {"a": "file:./a"}}
			yarn.lock x`, []string{"ENV YARN_NODE_LINKER=node-modules", "COPY . .\nRUN npm install -g --force @yarnpkg/cli-dist@4.9.1 &&"}, nil,
			map[string]string{"dist/a.js": "/app/dist/a.js"}},
		"vite": {`package.json {"scripts": {"dev": "vite", "build": "vite build"}, "devDependencies": {"vite": "7"}}
			yarn.lock x
			.nvmrc lts/iron`, []string{"node:20-slim", "FROM nginx", "listen 8080"}, []string{"port: 8080"}, map[string]string{"src/main.js": "/app/src/main.js"}},
		"rails": {`Gemfile ruby "3.3.1"\ngem "rails"\ngem "pg", "~> 1.1"\ngem "sidekiq"\n# gem "mysql2"
			Gemfile.lock x
			package.json {}
			config/application.rb x
			config/routes.rb get "up" => "rails/health#show"
			db/migrate/1.rb x
			app/assets/a.css x`, []string{"ruby:3.3-slim", " libpq-dev nodejs npm ", "COPY Gemfile Gemfile.lock ./", "assets:precompile", `"rails", "server", "--binding", "0.0.0.0", "--port", "3000"]`},
			[]string{"port: 3000", "health: /up", "before-promote: bundle exec rails db:prepare", "worker:\n    build: .\n    command: bundle exec sidekiq", "type: postgres", "redis:\n    type: redis"},
			map[string]string{"Gemfile.lock": "rebuild", "app/models/a.rb": "/app/app/models/a.rb"}},
		"sinatra": {`Gemfile gem "sinatra"\ngem "puma"\ngem "mine", path: "lib/mine"
			config.ru x
			.ruby-version ruby-3.2.4`, []string{"ruby:3.2-slim", "COPY . .\nRUN bundle install", `"tcp://0.0.0.0:3000"`}, []string{"port: 3000"}, nil},
		"laravel": {`composer.json {"require": {"php": "^8.2", "laravel/framework": "^12.0", "laravel/horizon": "^5"}}
			package.json {"scripts": {"build": "vite build"}}
			artisan x
			public/index.php x
			database/migrations/1.php x
			.env.example DB_CONNECTION=pgsql`, []string{"php:8.2-apache", "/var/www/html/public!g", "pdo_pgsql", "COPY --from=pages /app/public public", "chown -R www-data storage"},
			[]string{"port: 80", "before-promote: php artisan migrate --force", "command: php artisan horizon", "db:\n    type: postgres", "type: redis"}, nil},
		"plain php": {`index.php x`, []string{"php:8.4-apache", "COPY . .\n"}, []string{"port: 80"}, map[string]string{"index.php": "rebuild"}},
		"spring with maven": {`pom.xml <project><parent><groupId>org.springframework.boot</groupId></parent><properties><java.version>17</java.version></properties><groupId>org.postgresql</groupId></project>
			src/main/resources/application.yml server:\n  port: 9090`, []string{"maven:3-eclipse-temurin-17", "target/*.jar", "eclipse-temurin:17-jre"},
			[]string{"port: 9090\n    health: {tcp: true}\n", "type: postgres"}, map[string]string{"src/main/java/A.java": "rebuild"}},
		"spring with gradle": {`build.gradle.kts plugins { id("org.springframework.boot") }\nval x = JavaLanguageVersion.of(25)
			gradle/wrapper/gradle-wrapper.properties distributionUrl=https\://example.com/gradle-9.1.0-bin.zip`,
			[]string{"gradle:9.1-jdk25", "gradle --no-daemon bootJar", "build/libs/*.jar"}, []string{"port: 8080"}, nil},
		"pages": {`index.html x`, []string{"FROM nginx", "COPY . /usr/share/nginx/html", "=404"}, []string{"port: 8080"}, map[string]string{"a.css": "/usr/share/nginx/html/a.css"}},
		"nuxt": {`package.json {"scripts": {"build": "nuxt build", "dev": "nuxt dev"}, "dependencies": {"nuxt": "4"}}`,
			[]string{"npm run build", `CMD ["node", ".output/server/index.mjs"]`}, []string{"port: 3000"}, nil},
		"angular": {`package.json {"scripts": {"start": "ng serve", "build": "ng build"}, "dependencies": {"@angular/core": "21"}}`,
			[]string{"find dist -name index.html", "COPY --from=build /pages ", "/index.html; }"}, []string{"port: 8080"}, nil},
		"astro": {`package.json {"scripts": {"dev": "astro dev", "build": "astro build"}, "dependencies": {"astro": "5", "vite": "7"}}`,
			[]string{"COPY --from=build /app/dist ", "=404"}, []string{"port: 8080"}, nil},
		"fly": {`Dockerfile FROM x
			fly.toml [env]\nPORT = "8080"\nLOG = 1\n[processes]\napp = "serve"\njobs = "work --all"\n[deploy]\nrelease_command = "migrate"\n[[mounts]]\nsource = "data"\ndestination = "/data"\n[http_service]\ninternal_port = 8080\n[[http_service.checks]]\npath = "/ok"`,
			nil, []string{"port: 8080", "health: /ok", "command: serve", "jobs:\n    build: .\n    command: work --all", "before-promote: migrate", "- data:/data", "environment:\n  - \"*\"\n  - LOG=1\nservices"}, nil},
		"heroku": {`go.mod module example.com/org/app/v2\n\n// +heroku goVersion go1.25
			main.go package main
			Procfile web: app\nworker: bin/app work\nrelease: app migrate
			app.json {"env": {"SECRET": {"required": true}, "LEVEL": "3", "MAYBE": {"required": false}}, "addons": ["heroku-postgresql:mini", {"plan": "heroku-redis"}, "papertrail"]}`,
			[]string{"-o /out/app ", "COPY --from=build /out bin\n", `CMD ["app"]`}, []string{"- LEVEL=3\n  - SECRET\n", "type: postgres", "type: redis", "before-promote: app migrate", "command: bin/app work"}, nil},
		"render": {`requirements.txt flask\ngunicorn
			app.py x
			render.yaml {databases: [{name: db}], services: [{type: web, name: x, startCommand: gunicorn app, healthCheckPath: /ok, disk: {name: My Disk, mountPath: /data/}}, {type: cron, name: Nightly Job, schedule: "0 3 * * *", startCommand: python n.py}]}`,
			[]string{`CMD ["gunicorn", "app"]`}, []string{"health: /ok", "- my-disk:/data", "nightly-job:\n    schedule: 0 3 * * *\n    service: web", "type: postgres"}, nil},
		"vite for heroku": {`package.json {"scripts": {"dev": "vite", "build": "vite build"}, "devDependencies": {"vite": "7"}}
			Procfile web: npm run preview`, []string{`"node_modules/.bin/vite", "--host"`, "FROM nginx", "COPY --from=build /app/dist "}, []string{"port: 8080"}, nil},
		"php for heroku": {`composer.json {}
			index.php x
			Procfile web: heroku-php-apache2\nworker: php work.php`, []string{"composer install"}, []string{"command: php work.php"}, nil},
		"install scripts need the source": {`package.json {"main": "index.js", "scripts": {"postinstall": "prisma generate"}}
			index.js x`, []string{"COPY . .\nRUN npm install\n"}, nil, nil},
		"procfile": {`requirements.txt gunicorn
			Procfile web: gunicorn -b 0.0.0.0:$PORT shop:app\nworker: python work.py --all\nrelease: python migrate.py`,
			[]string{`CMD ["sh", "-c", "exec gunicorn -b 0.0.0.0:$PORT shop:app"]`},
			[]string{"worker:\n    build: .\n    command: python work.py --all", "before-promote: python migrate.py"}, nil},
		"a dockerfile and compose": {`Dockerfile FROM x\nEXPOSE 9000
			compose.yaml services: {app: {build: .}, db: {image: "postgres:17"}, cache: {image: docker.io/library/redis}, mail: {image: mailpit}}`,
			nil, []string{"port: 9000", "type: postgres", "type: redis"}, nil},
	} {
		p, err := Look(files(c.files), "")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		text := p.Manifest()
		if m, err := manifest.Load(text, manifest.Options{Env: secrets}); err != nil || len(m.Warnings) > 0 {
			t.Errorf("%s: %v, %v in\n%s", name, err, m, text)
		}
		for _, want := range c.docker {
			if !strings.Contains(p.Dockerfile, want) {
				t.Errorf("%s: no %q in\n%s", name, want, p.Dockerfile)
			}
		}
		for _, want := range c.yaml {
			if !strings.Contains(text, want) {
				t.Errorf("%s: no %q in\n%s", name, want, text)
			}
		}
		if strings.Contains(p.Dockerfile, "COPY . /usr/share/nginx/html") && !strings.Contains(p.Ignore, "slipway.yml\n") {
			t.Errorf("%s: the manifest becomes a page", name)
		}
		if p.Dockerfile == "" {
			continue
		}
		r, err := recipe.Read([]byte(p.Dockerfile), "", nil)
		if err != nil {
			t.Fatalf("%s: %v in\n%s", name, err, p.Dockerfile)
		}
		for file, want := range c.effect {
			e := r.Of(file, false)
			if got := strings.Join(e.Targets, " "); e.Rebuild != (want == "rebuild") || !e.Rebuild && got != want {
				t.Errorf("%s: a change of %s means %+v, want %s", name, file, e, want)
			}
		}
		if slices.ContainsFunc(p.Decisions, func(d Decision) bool { return d.What == "" || d.From == "" }) {
			t.Errorf("%s: %+v", name, p.Decisions)
		}
	}
}

func TestAppsThatNeedTheUser(t *testing.T) {
	for text, want := range map[string]string{
		"README x": "package.json or index.html",
		"go.mod x\ncmd/a/main.go package main\ncmd/b/main.go package main": "several programs: cmd/a, cmd/b",
		"pom.xml <project/>": "Spring Boot",
		"composer.json {":    "composer.json",
		"package.json {":     "package.json",
		"package.json {}":    `"start"`,
		"Dockerfile FROM x\ncompose.yaml services: [": "compose.yaml",
	} {
		_, err := Look(files(text), "")
		if err == nil || !strings.Contains(err.Error(), want) || api.CodeOf(err) == api.CodeInternal {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
	p, err := Look(files(`go.mod x
		cmd/a/main.go package main
		cmd/b/main.go package main\nvar a = "localhost:7000"`), "cmd/b")
	if err != nil || !strings.Contains(p.Dockerfile, "./cmd/b") || !regexp.MustCompile("localhost").MatchString(fmt.Sprint(p.Checks)) {
		t.Errorf("%+v, %v", p, err)
	}
}

// TestSecretsStayOutOfTheImage: a .env is left out, whether .gitignore lists it or not.
func TestSecretsStayOutOfTheImage(t *testing.T) {
	app := fstest.MapFS{}
	for name, text := range map[string]string{
		"package.json": `{"scripts": {"start": "node server.js"}}`, "server.js": "app.listen(3000)",
		".gitignore": "node_modules\n", ".env": "PASSWORD=secret\n", ".env.production": "PUBLIC_URL=/\n",
	} {
		app[name] = &fstest.MapFile{Data: []byte(text)}
	}
	p, err := Look(app, "")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(p.Ignore, "\n")
	if !slices.Contains(lines, ".env") || slices.Contains(lines, "!.env") || !slices.Contains(lines, "!.env.production") {
		t.Errorf("the image leaves out:\n%s", p.Ignore)
	}
}
