package detect

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"slipway/internal/upstream"
)

// jvm is a server in Java or Kotlin without Spring Boot.
type jvm struct {
	*java

	framework string
}

// jvmFrameworks are known by a text in the file of the build. Some use others, so the order matters.
var jvmFrameworks = [][2]string{
	{"Quarkus", `io\.quarkus`}, {"Micronaut", `io\.micronaut`}, {"Dropwizard", `dropwizard-core`},
	{"Tomcat", `<packaging>war<|(?m:^\s*(?:id[ (]+|apply plugin: *)["']war["']|^\s+war$)`}, {"Ktor", `ktor[.-]server`},
	{"Helidon", `io\.helidon`}, {"Javalin", `javalin`}, {"Vert.x", `io\.vertx`}, {"Spark", `sparkjava`},
	{"a server in Java", `jooby|http4k|ratpack|jetty-server|undertow|tomcat-embed|grizzly`},
}

func openJVM(j *java) (stack, error) {
	// What only tests or some profiles have is not in the app.
	j.text = compiled(`(?s)<profiles>.*</profiles>|<dependency>(?:\s*<\w+>[^<]*</\w+>)*?\s*<scope>test<`+
		`|\btest\w+[ (][^\n]*`).ReplaceAllString(j.text, "")
	v := &jvm{java: j}
	for _, f := range jvmFrameworks {
		v.framework = cmp.Or(v.framework, when(matches(f[1], j.text), f[0]))
	}
	command, _ := j.webCommand()
	if command != "" && v.framework == "Tomcat" ||
		v.framework == "" && (command != "" || j.inSource(`HttpServer\.create`) != "") {
		v.framework = "a server in Java"
	}
	switch {
	case v.framework == "":
		return nil, j.notKnown("%s has no server that slipway init knows, such as Spring Boot, Quarkus or Ktor", j.file)
	case j.own != nil || command != "":
	case !j.has("src/main"):
		return nil, j.notKnown("slipway init does not know which module of %s serves", j.file)
	case v.framework == "Tomcat" && matches(`(?:jakarta|java)ee-(?:web-)?api|microprofile|liberty|wildfly|payara|grails`, j.text):
		return nil, j.notKnown("%s needs an application server, and slipway init knows only Tomcat", j.file)
	case v.start().command == "":
		return nil, j.notKnown("%s does not say which class starts the server", j.file)
	}
	return v, nil
}

// option returns a setting as it is in production.
func (v *jvm) option(name string) string {
	return cmp.Or(v.settings("")["%prod."+name], v.settings("prod")[name], v.settings("")[name])
}

const jvmDrivers = `postgres org.postgresql jdbc-postgresql reactive-pg-client vertx-pg-client
mysql mysql-connector jdbc-mysql reactive-mysql-client
mariadb mariadb-java-client jdbc-mariadb
sqlserver mssql-jdbc jdbc-mssql
mongodb mongodb
redis quarkus-redis micronaut-redis jedis`

func (v *jvm) needs() {
	v.decide(v.framework, v.file)
	v.readSettings(".java", ".kt", ".properties", ".yml", ".yaml", ".conf")
	v.databases(drivers(jvmDrivers, v.file, func(name string) bool { return strings.Contains(v.text, name) }))
	if v.framework == "Tomcat" {
		v.workdir = "/usr/local/tomcat"
	}
	v.web.Memory, v.web.Listens = 1024, true
	switch {
	case v.framework == "Quarkus":
		v.quarkus()
	case v.framework == "Micronaut" && v.database() != nil:
		v.dataSource("DATASOURCES_DEFAULT_", "URL", jdbcURL(v.database().Type))
		v.keepTables("datasources.default.schema-generate", "CREATE")
		v.keepTables("jpa.default.properties.hibernate.hbm2ddl.auto", "update")
	}
	if v.database() == nil && matches(`h2database|jdbc-h2|\bh2\b|hsqldb|derby|sqlite-jdbc`, v.text) && !v.keepEmbedded() {
		v.check("the data of the embedded database end with the process: add the driver of Postgres, and run slipway init again")
	}
}

// keepEmbedded keeps the file of the embedded database that the settings of Quarkus or Micronaut name, and its tables.
func (v *jvm) keepEmbedded() bool {
	setting := cmp.Or(when(v.framework == "Quarkus", "quarkus.datasource.jdbc.url"), "datasources.default.url")
	if url := v.option(setting); !v.keepJDBCFile(url) && !v.moveJDBCFile(propertyVariable(setting), url) {
		return false
	}
	v.keepTables("quarkus.hibernate-orm.database.generation", "update")
	v.keepTables("quarkus.hibernate-orm.schema-management.strategy", "update")
	v.keepTables("datasources.default.schema-generate", "CREATE")
	v.keepTables("jpa.default.properties.hibernate.hbm2ddl.auto", "update")
	return true
}

func (v *jvm) quarkus() {
	v.fillKeys(v.settings(""), func(key string) string {
		return propertyVariable(compiled(`^%\w+\.`).ReplaceAllString(key, ""))
	})
	if r := v.database(); r != nil {
		if matches(`quarkus-jdbc-`, v.text) {
			v.dataSource("QUARKUS_DATASOURCE_", "JDBC_URL", jdbcURL(r.Type))
		}
		if matches(`quarkus-reactive-\w+-client`, v.text) {
			v.dataSource("QUARKUS_DATASOURCE_", "REACTIVE_URL", strings.TrimPrefix(jdbcURL(r.Type), "jdbc:"))
		}
		const orm = "quarkus.hibernate-orm."
		const former, current = orm + "database.generation", orm + "schema-management.strategy"
		v.keepTables(former, "update")
		v.keepTables(current, "update")
		if v.option(former)+v.option(current) == "" && matches(`hibernate-(?:orm|reactive)`, v.text) &&
			!matches(`flyway|liquibase`, v.text) {
			v.set(propertyVariable(former), "update", "nothing else makes the tables")
		}
		if script := "src/main/resources/import.sql"; v.has(script) {
			v.check("Quarkus runs %s only when it empties the database, so the app starts without those rows", script)
		}
	}
	if v.resource("mongodb") != nil {
		v.set("QUARKUS_MONGODB_CONNECTION_STRING", v.mongoURL(), v.framework)
	}
	if v.resource("redis") != nil {
		v.set("QUARKUS_REDIS_HOSTS", "${REDIS_URL}", v.framework)
	}
}

// dataSource tells the framework where the database is. Variables win over its settings.
func (v *jvm) dataSource(prefix, name, url string) {
	v.ownSettings = true
	v.ownTables = matches(`hibernate|micronaut-data`, v.text)
	for key, value := range v.settings("") { // what the settings would have read instead
		if propertyVariable(strings.TrimPrefix(key, "%prod.")) == prefix+name {
			delete(v.uses, find(`\$\{(\w+)`, value))
		}
	}
	v.set(prefix+name, url, v.framework)
	v.set(prefix+"USERNAME", "${DATABASE_USER}", v.framework)
	v.set(prefix+"PASSWORD", "${DATABASE_PASS}", v.framework)
}

// keepTables changes a setting with which each start would empty the database.
func (v *jvm) keepTables(name, value string) {
	if was := v.option(name); was != value && matches(`^create$|(?i:drop)`, was) {
		v.set(propertyVariable(name), value, "with "+was+", each start would empty the database")
	}
}

// launch is how a build makes a server: the task, a command after it, and the one that starts the result.
type launch struct{ task, then, command string }

func (v *jvm) start() launch {
	maven := v.file == "pom.xml"
	task, out := cmp.Or(when(maven, "package"), "assemble"), cmp.Or(when(maven, "target"), "build")
	largest := func(pattern, name string) string { return `ln -s "$(ls -S ` + pattern + ` | head -n 1)" ` + name }
	arguments := when(v.framework == "Dropwizard", strings.TrimRight(" server "+v.which("conf*.y*ml", "example.yml"), " "))
	switch command, _ := v.webCommand(); {
	case command != "" && !maven && matches(`task[^\n]*\bstage\b`, v.text):
		return launch{"stage", "", command}
	case command != "":
		return launch{task + when(strings.Contains(command, "build/install"), " installDist"), "", command}
	case v.framework == "Quarkus" && v.option("quarkus.package.type")+v.option("quarkus.package.jar.type") == "uber-jar":
		return launch{task, largest(out+"/*-runner.jar", "app.jar"), "java -jar app.jar"}
	case v.framework == "Quarkus":
		return launch{task, "", "java -jar " + out + "/quarkus-app/quarkus-run.jar"}
	case v.framework == "Tomcat":
		return launch{task, `cp "$(ls -S ` + out + when(!maven, "/libs") + `/*.war | head -n 1)" ROOT.war`, "catalina.sh run"}
	case !maven && matches(`\bapplication\b|io\.ktor\.plugin|plugins\.ktor`, v.text):
		return launch{"installDist", `ln -s "$(ls build/install/*/bin/* | grep -v '\.bat$' | head -n 1)" start`,
			"./start" + arguments}
	case !maven:
		return launch{}
	case matches(`maven-shade|micronaut|helidon|vertx-maven`, v.text):
		return launch{task, largest("target/*.jar", "app.jar"), "java -jar app.jar" + arguments}
	}
	class := v.mainClass()
	return launch{"package dependency:copy-dependencies", "",
		when(class != "", "java -cp 'target/classes:target/dependency/*' "+class+arguments)}
}

// mainClass returns the one that the build names, or the only one that can be started; "" if there is no such one.
func (v *jvm) mainClass() string {
	if class := find(`(?i)<(?:exec\.)?main[.-]?class>([\w.]+)<`, v.text); class != "" {
		return class
	}
	var classes []string
	for name, text := range v.sources(".java") {
		if strings.Contains(text, "static void main(") {
			classes = append(classes, strings.TrimPrefix(find(`(?m)^package ([\w.]+)`, text)+"."+
				strings.TrimSuffix(path.Base(name), ".java"), "."))
		}
	}
	return when(len(classes) == 1, cmp.Or(classes...))
}

// image keeps the whole source with what was built, as the commands of other platforms expect it.
func (v *jvm) image() error {
	version, s := v.version(), v.start()
	run := "FROM eclipse-temurin:" + version + "-jre\nWORKDIR /app\nCOPY --from=build --chown=1000 /src .\n"
	if v.framework == "Tomcat" { // version 10 has renamed the packages
		old := v.mentions(`import javax\.(?:servlet|ws)`, ".java", ".kt") || !strings.Contains(v.text, "jakarta")
		release := upstream.JavaReleaseFor(number(version))
		if release.Version < number(version) {
			return v.notKnown("Tomcat has no image for Java %s, only for long-term releases such as %d", version,
				release.Version)
		}
		run = fmt.Sprint("FROM tomcat:", cmp.Or(when(old, upstream.JavaxTomcat), release.Tomcat), "-jre", release.Version) +
			"\nCOPY --from=build /src/ROOT.war webapps/\nRUN chown -R 1000 conf logs temp webapps work\n"
	}
	v.Dockerfile = v.buildStage(version, s.task) + when(s.then != "", " && \\\n    "+s.then) + "\n\n" + run +
		v.ownVolumes("1000") + javaUser + "CMD " + list(words(s.command)) + "\n"
	v.serve(v, javaPort)
	return nil
}

func (v *jvm) port() (int, string) {
	for _, name := range []string{"quarkus.http.port", "micronaut.server.port", "ktor.deployment.port", "server.port"} {
		if port := portIn(`(\d+)\}?$`, v.option(name)); port != 0 {
			return port, name + " in the settings"
		}
	}
	if matches(`Quarkus|Micronaut|Tomcat|Dropwizard`, v.framework) {
		return javaPort, "the usual one"
	}
	if port, from := v.variablePort(javaPort); port != 0 {
		return port, from
	}
	return v.sourcePort(`(?:(?i:port)\s*[=(]|\.(?:start|listen)\(|Server\((?:\w+,)?|InetSocketAddress\()\s*(\d{2,5})\b`,
		".java", ".kt", ".conf", ".properties")
}
