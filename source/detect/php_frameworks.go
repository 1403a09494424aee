package detect

import (
	"cmp"
	"path"
	"strings"
)

// cake decides what an app with CakePHP needs. Its installer makes the local settings, which read variables.
func (p *php) cake() {
	const from = "CakePHP"
	p.decide(from, "composer.json")
	clear(p.uses) // the examples of every new app
	kind := strings.ToLower(find(`'driver' => \W*(?:[\w\\]+\\)?(Postgres|Mysql)`, p.code("config/app.php")))
	p.databases([]driver{{cmp.Or(kind, "mysql"), "config/app.php"}})
	p.set("DEBUG", "false", from)
	p.set("APP_FULL_BASE_URL", ownURL, from)
	p.generate("SECURITY_SALT", 64, from)
	p.web.Listens, p.ownTables = true, p.which("src/Model/Table/*.php") == "" // then it needs none
	if p.which("config/Migrations/*.php") != "" {
		p.migrate("php bin/cake.php migrations migrate --no-lock", "config/Migrations")
	}
	if strings.Contains(p.code("templates/Pages/home.php"), "NotFoundException") {
		p.check("CakePHP shows templates/Pages/home.php only to developers: write a start page, or set DEBUG to true")
	}
}

func (p *php) symfony(found []driver) {
	p.decide("Symfony", "composer.json")
	p.databases(found)
	p.web.Listens = true
	p.generate("APP_SECRET", 0, "Symfony")
	if p.database() == nil && p.symfonySQLite() != "" && p.keepSQLite("DATABASE_URL in .env") {
		p.sqliteKept = true
		p.set("DATABASE_URL", "sqlite:///"+dataDir+"/app.db", ".env")
	}
	if p.requires("doctrine/doctrine-migrations-bundle") && (p.database() != nil || p.sqliteKept) &&
		p.which("migrations/*.php") != "" {
		p.migrate("php bin/console doctrine:migrations:migrate --no-interaction", "migrations")
	} else if p.which("src/Entity/*.php") != "" && !p.migrates() && !p.has(p.symfonySQLite()) {
		p.checkNoTables("there are no migrations: run php bin/console make:migration")
	}
	if p.mentions(`(?m)^\s+[\w\\]+: async`, ".yaml") {
		if strings.Contains(p.code(".env"), "doctrine://default?auto_setup=0") && !p.mentions(`messenger_messages`, ".php") {
			p.set("MESSENGER_TRANSPORT_DSN", "doctrine://default", "no migration makes the table of the queue")
		}
		p.work("worker", "php bin/console messenger:consume async", "config/packages/messenger.yaml")
	}
}

// symfonySQLite returns the file of the database that .env names, or "".
func (p *php) symfonySQLite() string {
	return find(`^sqlite:///%kernel\.project_dir%/([\w./%-]+)$`, assignments(p.read(".env"))["DATABASE_URL"])
}

// codeIgniter sets the variables that win over its settings.
func (p *php) codeIgniter() {
	const from = "CodeIgniter"
	p.set("app_baseURL", ownURL+"/", from)
	if !p.databaseIs("mysql") {
		return
	}
	for _, part := range strings.Fields("hostname username password database") {
		p.set("database_default_"+part, resourcePart("DATABASE", strings.ToUpper(part)), from)
	}
	if p.which("app/Database/Migrations/*.php") != "" {
		p.migrate("php spark migrate --all", "app/Database/Migrations")
	}
}

// yii runs the migrations, and finds out if the app's own image shows the error pages for developers.
func (p *php) yii() {
	if p.which("migrations/m*.php") != "" {
		p.migrate("php yii migrate --interactive=0", "migrations")
	}
	if p.own != nil && p.hasYiiDebug() && !matches(`YII_DEBUG|index[-_.]prod`, p.code(p.own.file)+p.own.start) {
		p.expose(Exposure{
			Problem: p.public + "/index.php shows errors with their source to every visitor",
			Remedy:  "set YII_DEBUG to false there",
		})
	}
}

// hasYiiDebug reports whether the app turns on Yii's debug mode, as every new one does.
func (p *php) hasYiiDebug() bool {
	return strings.Contains(p.code(path.Join(p.public, "index.php")), "define('YII_DEBUG', true)")
}

// withoutYiiDebug returns the step that turns off the debug mode. PHP keeps the first definition of a constant.
func (p *php) withoutYiiDebug() string {
	if !p.hasYiiDebug() {
		return ""
	}
	p.decide("YII_DEBUG is off", path.Join(p.public, "index.php"))
	return `RUN echo "<?php define('YII_DEBUG', false);" > /usr/local/etc/php/yii.php && \
    echo "auto_prepend_file=/usr/local/etc/php/yii.php" > /usr/local/etc/php/conf.d/yii.ini
`
}
