package detect

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
)

const phpPort = 80

// phpDefault is the version for an app that asks for none.
const phpDefault = "8.4"

// php proposes the image of an app in PHP, and returns its port.
func (l *detector) php() (port int, err error) {
	var composer struct{ Require map[string]string }
	if text := l.read("composer.json"); text != "" {
		if err := json.Unmarshal([]byte(text), &composer); err != nil {
			return 0, api.Errorf(api.CodeInvalid, "composer.json: %w", err)
		}
	}
	version, from := phpDefault, "no version in composer.json"
	if asked := minor.FindAllString(composer.Require["php"], -1); asked != nil {
		version, from = slices.Max(asked), "composer.json"
	}
	l.decide("PHP "+version, from)
	setup := "a2enmod rewrite"
	if l.has("public/index.php") {
		setup += " && \\\n    sed -i 's!/var/www/html!/var/www/html/public!g' /etc/apache2/sites-available/*.conf"
		l.decide("pages from public", "public/index.php")
	} else {
		l.ignore = append(l.ignore, private...)
	}
	packages, extensions := l.phpExtensions(composer.Require)
	l.ignore = append(l.ignore, "node_modules")
	install := "COPY . .\n"
	if l.has("composer.json") {
		l.ignore = append(l.ignore, "vendor")
		install = `COPY --from=composer:2 /usr/bin/composer /usr/local/bin/composer
COPY . .
RUN COMPOSER_ALLOW_SUPERUSER=1 composer install --no-interaction --optimize-autoloader
`
	}
	before, after := l.phpPages()
	if l.has("artisan") {
		after += l.laravel(composer.Require)
	}
	l.Dockerfile = fmt.Sprintf(`%sFROM php:%s-apache
RUN apt-get update && apt-get install --no-install-recommends -y %s && rm -rf /var/lib/apt/lists/*
RUN docker-php-ext-install %s
RUN %s
%s%s`, before, version, packages, extensions, setup, install, after)
	l.decide(fmt.Sprintf("port %d", phpPort), "Apache in the image")
	return phpPort, nil
}

// phpExtensions returns what the app needs besides PHP: packages of Debian, and extensions.
func (l *detector) phpExtensions(require map[string]string) (packages, extensions string) {
	packages, extensions = "git libzip-dev unzip", "zip"
	env := l.read(".env.example")
	switch {
	case require["ext-pdo_pgsql"] != "", require["ext-pgsql"] != "", strings.Contains(env, "DB_CONNECTION=pgsql"):
		l.need("postgres", "composer.json or .env.example")
		return packages + " libpq-dev", extensions + " pdo_pgsql"
	case require["ext-pdo_mysql"] != "", require["ext-mysqli"] != "", strings.Contains(env, "DB_CONNECTION=mysql"):
		l.need("mysql", "composer.json or .env.example")
		return packages, extensions + " mysqli pdo_mysql"
	}
	return packages, extensions
}

// phpPages returns a stage that builds pages with npm, and the step that takes them over.
func (l *detector) phpPages() (before, after string) {
	var p packageJSON
	if json.Unmarshal([]byte(l.read("package.json")), &p) != nil || p.Scripts["build"] == "" {
		return "", ""
	}
	l.decide("npm run build", "scripts.build in package.json")
	return fmt.Sprintf("FROM node:%s-slim AS pages\nWORKDIR /app\nCOPY . .\nRUN npm install && npm run build\n\n", nodeDefault),
		"COPY --from=pages /app/public public\n"
}

// laravel returns the last steps for an app with Laravel.
func (l *detector) laravel(require map[string]string) string {
	l.decide("Laravel", "artisan")
	if strings.Contains(l.read("bootstrap/app.php"), "health: '/up'") {
		l.health = "/up"
		l.decide("health check /up", "bootstrap/app.php")
	}
	if require["laravel/horizon"] != "" {
		l.need("redis", "laravel/horizon in composer.json")
		l.work("php artisan horizon", "laravel/horizon in composer.json")
	}
	l.Environment = append(l.Environment, "APP_KEY")
	l.check("Laravel needs a secret, which php artisan key:generate --show prints: slipway env set APP_KEY=...")
	steps := "RUN chown -R www-data storage bootstrap/cache\n"
	if !l.has("database/migrations") {
		return steps
	}
	const migrate = "php artisan migrate --force"
	for i, r := range l.Resources {
		if r.Name == "database" {
			l.Resources[i].Name = "db" // Laravel reads DB_URL
			driver := map[string]string{"postgres": "pgsql", "mysql": "mysql"}[r.Type]
			l.Environment = append(l.Environment, "DB_CONNECTION="+driver)
			l.release = migrate
			l.decide(migrate+" before each deployment", "database/migrations")
			return steps
		}
	}
	l.volumes = []string{"storage:/var/www/html/storage/app"}
	l.decide("volume storage, for SQLite and uploads", "no other database in composer.json or .env.example")
	return `ENV DB_DATABASE=/var/www/html/storage/app/database.sqlite
CMD ["sh", "-c", "touch $DB_DATABASE && ` + migrate + ` && chown -R www-data storage && exec apache2-foreground"]
` + steps
}
