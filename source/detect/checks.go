package detect

import (
	"fmt"
	"path"
	"strings"

	"slipway/source/gitfiles"
)

// doubt adds a check about the source itself, which also holds if a Compose file runs it.
func (l *detector) doubt(format string, args ...any) {
	l.check(format, args...)
	l.doubts = append(l.doubts, fmt.Sprintf(format, args...))
}

// checkRegistries names the lists of packages with a source that wants a login, which the build does not have.
func (l *detector) checkRegistries() {
	const private = `(?i)_?authToken\W+\$\{|nova\.laravel|composer\.fluxui|spark\.laravel|contribsys`
	for _, name := range l.glob(".npmrc", ".yarnrc.yml", "composer.json", "Gemfile") {
		if l.own == nil && matches(private, l.code(name)) {
			l.check("%s has a registry that wants a login: if the build needs it, set it with slipway env set, and give "+
				"it to the step that installs, with --mount=type=secret", name)
		}
	}
}

// neighbours are servers and programs that slipway init does not add, by the packages that need them.
var neighbours = [][2]string{
	{"Elasticsearch", `elasticsearch|opensearch|searchkick|chewy`}, {"Meilisearch", `meilisearch`},
	{"Solr", `sunspot|pysolr`},
	{"RabbitMQ", `amqplib|amqp091|streadway/amqp|starter-amqp|\bpika\b|\bbunny\b|RabbitMQ|\blapin\b`},
	{"Kafka", `kafka|sarama`}, {"Cassandra", `cassandra|gocql`}, {"Neo4j", `neo4j`}, {"ClickHouse", `clickhouse`},
	{"a server of Spring Cloud", `eureka-client|cloud-starter-config`}, {"Keycloak", `keycloak`}, {"Ollama", `ollama`},
	{"a browser", `"puppeteer"|pyppeteer|chromedp|browsershot`}, {"ffmpeg", `fluent-ffmpeg|php-ffmpeg|streamio`},
	{"the storage of Netlify", `@netlify/(?:blobs|neon)`},
	{"wkhtmltopdf", `pdfkit[=>]|wicked_pdf|laravel-snappy`},
}

// checkNeighbours names the servers and programs that the app's packages need, and that it does not get.
func (l *detector) checkNeighbours() {
	var lists strings.Builder
	for _, name := range l.glob("package.json", "composer.json") {
		for _, s := range append(l.loosely(name).all("dependencies"), l.loosely(name).all("require")...) {
			fmt.Fprintf(&lists, "%q\n", s.key)
		}
	}
	others := l.glob("requirements.txt", "requirements/base.txt", "pyproject.toml", "Pipfile", "Gemfile", "go.mod",
		"Cargo.toml", "pom.xml", "build.gradle*", "*.csproj", "*/*.csproj", "src/*/*.csproj")
	lists.WriteString(compiled(`(?m)^.*// indirect$`).ReplaceAllString(l.code(others...), ""))
	var needed []string
	for _, n := range neighbours {
		if matches(n[1], lists.String()) && (l.own == nil || !matches(`^a browser|^[a-z]+$`, n[0])) {
			needed = append(needed, n[0])
		}
	}
	if len(needed) > 0 {
		l.check("the app has packages for %s, which it does not get: if it needs that, add it to slipway.yml or the "+
			"Dockerfile", strings.Join(needed, ", "))
	}
}

// checkSiteAddress names the fixed address from which a generator makes the links that need a host.
func (l *detector) checkSiteAddress() {
	const address = `(?m)(?:(?:^|[{,])\s*(?:site|siteUrl)|^(?:  |\t)?url): *["'\x60]?(https?://[\w.-]+)`
	for _, name := range l.glob("astro.config.*", "docusaurus.config.*", "gatsby-config.*", "_config.yml") {
		if at := find(address, l.code(name)); at != "" {
			l.doubt("feeds, sitemaps and whole links lead to %s: if the site will have another domain, change it in %s",
				at, name)
		}
	}
}

// checkSource adds the checks that hold for every language and every image.
func (l *detector) checkSource() {
	l.checkSiteAddress()
	l.checkSamples()
	l.checkRegistries()
	if l.pages {
		return
	}
	l.checkNeighbours()
	if dir := l.which("netlify/edge-functions"); dir != "" {
		l.check("%s needs Netlify: the rack runs none of its functions, and serves nothing below /.netlify/", dir)
	}
}

// sampleMark is what the name of a sample has more than the file that is made from it.
const sampleMark = `[._-](?:example|sample|dist|template)\b|^(?:example|sample)[._-]`

// madeFrom returns the file that developers make from a sample; for any other file, that one.
func madeFrom(sample string) string {
	if name := find(`^_((?:db|database|config)\.php)$`, path.Base(sample)); name != "" {
		return path.Join(path.Dir(sample), name)
	}
	return path.Join(path.Dir(sample), compiled(sampleMark).ReplaceAllString(path.Base(sample), ""))
}

// buildNames reports whether the Dockerfile does something with a file.
func (l *detector) buildNames(name string) bool {
	return strings.Contains(l.Dockerfile, name) || l.own != nil && strings.Contains(l.read(l.own.file), name)
}

// checkSamples names files with settings that each developer makes from a sample, and that git does not have.
func (l *detector) checkSamples() {
	for _, sample := range l.glob("*", "conf*/*", "src/main/resources/*", "*/*settings*", "src/conf*/*") {
		name := madeFrom(sample)
		if name != sample &&
			matches(`(?i)conf|settings|database|secrets|application|keys`, path.Base(name)) &&
			!matches(`(?i)env|local|test|docker|nginx`, name) && !l.has(name) && !l.pages && !l.buildNames(sample) &&
			l.Git(name) == gitfiles.Ignored {
			l.doubt("%s is not in the source: if the app needs it, make it from %s before you deploy", name, sample)
		}
	}
}
