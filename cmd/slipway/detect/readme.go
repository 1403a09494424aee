package detect

import (
	"slices"
	"strings"
)

// readme returns the name and the text of the app's README. It is trusted least, as nothing keeps it true.
func (l *detector) readme() (name, text string) {
	name = l.which("README.md", "[rR][eE][aA][dD][mM][eE]*")
	return name, strings.ReplaceAll(l.read(name), "\\\n", " ")
}

// readmeVariables learns of credentials that only the README names or other documents export, and takes the numbers
// and times of the README as examples.
func (l *detector) readmeVariables() {
	const key = `[A-Z][A-Z0-9_]*_(?:KEY|SECRET|TOKEN)`
	from, text := l.readme()
	for name, value := range assignments(text) {
		switch u := l.uses[name]; {
		case u == nil && matches(`^`+key+`$`, name) && !l.pages:
			l.about(name, from).listed = true
		case u != nil && u.bare && u.example == "" && matches(`^(?:\d{1,9}[smhd]?)$`, value) &&
			matches(`EXPIR|TTL|LIFETIME|ROUNDS|SIZE|MAX|LIMIT`, name):
			u.example = value
		}
	}
	for _, from := range l.glob("*.md", "doc/*.md", "docs/*.md") {
		if l.pages || matches(`(?i)change|history|contribut|releas|test|develop`, from) {
			continue
		}
		for _, name := range findAll(`(?m)^[\s$]*export (`+key+`)=`, l.read(from)) {
			if !l.reads(name) {
				l.about(name, from).listed = true
			}
		}
	}
}

// readmeDocker learns the port and the volumes of the app's own image from a docker run, unless Compose has told them.
func (l *detector) readmeDocker() {
	from, text := l.readme()
	for _, line := range findAll(`(?m)(docker run .*)$`, text) {
		if matches(`(?i)postgres|mysql|maria|mongo|redis|rabbit|mail|minio|elastic|kafka|--rm.* (?:test|lint)`, line) {
			continue
		}
		if port := portIn(`\s(?:-p|--publish)[ =]["']?\S*:(\d+)`, line); port != 0 && l.run.port == 0 {
			l.run.port, l.run.portFrom = port, from
		}
		for _, dir := range findAll(`\s(?:-v|--volume)[ =]\S+?:(/[\w./-]+)`, line) {
			l.run.mount(dir, from)
		}
		for _, found := range compiled(`\s(?:-e|--env)[ =]["']?(\w+)=["']?(/[\w./-]+)`).FindAllStringSubmatch(line, -1) {
			l.run.paths = append(l.run.paths, [3]string{found[1], found[2], from})
		}
	}
}

// readmePort returns the port at which the README says that the app answers, if it names only one.
func (l *detector) readmePort() (port int, from string) {
	from, text := l.readme()
	ports := slices.Compact(slices.Sorted(slices.Values(findAll(`(?:localhost|127\.0\.0\.1|0\.0\.0\.0):(\d+)`, text))))
	if ports = slices.DeleteFunc(ports, func(p string) bool { return portIn(`(.+)`, p) == 0 }); len(ports) != 1 {
		return 0, ""
	}
	l.check("only %s tells the port of the server: it must listen on %s, at all addresses", from, ports[0])
	return number(ports[0]), from
}

// setupSteps matches commands that put the first rows into a database.
const setupSteps = `(?m)\b(manage\.py (?:createsuperuser|loaddata [\w./ -]*\w|(?:seed|populate|load_|init|setup)\w*)|` +
	`artisan (?:db:seed(?: --class=\w+)?|migrate(?::fresh|:refresh)? --seed|\w+:(?:install|init|setup))|` +
	`(?:rails|rake) db:(?:seed|setup)|console doctrine:fixtures:load|prisma db seed|sequelize(?:-cli)? db:seed:all|` +
	`(?:npm run|yarn|pnpm(?: run)?|bun run) [\w:-]*(?:seed|data:import)[\w:-]*|` +
	`flask (?:init[\w-]*|deploy|seed[\w-]*|create[\w-]+)|python3? [\w/]*(?:seed|init|create|setup_|populate)\w*\.py|` +
	`node [\w/]*(?:seed|init|setup|populate)[\w/]*(?:\.js)?(?: -i)?)`

// checkSetup names the commands with which the README fills the database. They are not run: many add sample accounts.
func (l *detector) checkSetup() {
	if l.pages || len(l.Resources) == 0 && !l.sqlite {
		return
	}
	from, text := l.readme()
	known := strings.Join(l.Checks, "\n") + l.Services[0].Release + l.Dockerfile + l.ownStart()
	var commands []string
	for _, step := range findAll(setupSteps, text) {
		step = compiled(`migrate\S* --seed|db:setup`).ReplaceAllString(step, "db:seed")
		program, _, _ := strings.Cut(step, " ")
		if script := find(`^node (\S+)`, step); script != "" && l.which(script, script+".js") == "" {
			continue // it is a sentence
		}
		command := map[string]string{
			"manage.py": "python ", "artisan": "php ", "console": "php bin/", "rails": "bundle exec ", "rake": "bundle exec ",
			"prisma": "npx ", "sequelize": "npx ", "sequelize-cli": "npx ",
		}[program] + step + when(strings.HasPrefix(step, "artisan db:seed"), " --force")
		if command = "slipway run web " + command; !strings.Contains(known, step) && !slices.Contains(commands, command) &&
			!matches(`(?:sail|breeze|dusk|telescope|horizon|octane|boost):`, step) {
			commands = append(commands, command)
		}
	}
	if seeder := l.which("database/seed*/*Role*.php", "database/seed*/*Setting*.php"); len(commands) == 0 && seeder != "" {
		from, commands = seeder, []string{"slipway run web php artisan db:seed --force"}
	}
	if table := find(`(?m)^\s*INSERT INTO \W?(\w+)`, text); table != "" && l.database() != nil {
		commands = append(commands, "its INSERT INTO "+table+", in slipway resources console")
	}
	if len(commands) > 0 {
		l.doubt("%s fills the database, and a deployment does not; if the app needs those rows, run once after the "+
			"first one: %s", from, strings.Join(commands[:min(len(commands), 4)], "; "))
	}
}

// readmeTables returns the README and the statements with which it makes tables, if the app has no migrations.
func (l *detector) readmeTables() (from, sql string) {
	from, text := l.readme()
	sql = strings.Join(findAll(`(?mi)^ *(create table [^;(\n]*\s*\([^;]*\)[\w =]*;)`, text), "\n")
	tables := slices.Sorted(slices.Values(findAll(`(?i)create table (?:if not exists )?\W*([\w.]+)`, sql)))
	if len(sql) > sqlMax || matches("```|\\.\\.\\.", sql) || len(tables) != len(slices.Compact(tables)) ||
		slices.ContainsFunc(l.names, func(name string) bool { return matches(`(?i)migrat|\.sql$`, name) }) {
		return "", ""
	}
	return from, sql
}

// checkMigrationStep names the command with which the README makes the tables, if a deployment runs none. A source can
// look as if it migrates when it starts, while only that command reaches the code.
func (l *detector) checkMigrationStep() {
	const step = `(?m)(?:^[ $>]*|\x60)((?:make|task|just|go run|cargo run|npm|npx|yarn|pnpm|bun|python3?|php|` +
		`composer|\./\w+) [\w ./:-]*(?:migrate(?:[ :_-]?up)?|migrations?[ :_-](?:run|up))) *(?:$|\x60)`
	from, text := l.readme()
	r := l.database()
	if r == nil && !l.sqlite || r != nil && r.Script != "" || l.ownTables || l.migrates() ||
		matches(migrations, l.Dockerfile[max(strings.LastIndex(l.Dockerfile, "\nCMD "), 0):]) ||
		strings.Contains(strings.Join(l.Checks, "\n"), "starts empty") {
		return
	}
	if command := find(step, text); command != "" {
		l.check("the database starts empty, and %s makes its tables with %q: unless the app does that when it starts, add "+
			"hooks: {before-promote: COMMAND} to web in slipway.yml", from, command)
	}
}
