package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

const javaPort = 8080

// java is an app with Spring Boot, or the build of another server.
type java struct {
	*detector

	// file builds the whole source, dir is the module that runs, and text has both their builds without comments.
	file, dir, text string
	profile         string // of Spring, for production
}

func openJava(l *detector) (stack, error) {
	j := &java{detector: l, file: l.which("pom.xml", "build.gradle", "build.gradle.kts"), dir: "."}
	if command, _ := l.webCommand(); strings.Contains(command, "build/libs") {
		j.file = cmp.Or(l.which("build.gradle*"), j.file)
	}
	var dirs []string
	for name, text := range l.sources(".java", ".kt") {
		if dir, _, ok := strings.Cut("./"+name, "/src/main/"); ok && strings.Contains(text, "@SpringBootApplication") {
			dirs = append(dirs, path.Clean(dir))
		}
	}
	if dirs = slices.Compact(dirs); len(dirs) > 0 && l.own == nil {
		var err error
		if j.dir, err = l.choose(dirs); err != nil {
			return nil, err
		}
	}
	j.text = j.builds()
	if !matches(`org\.springframework\.boot|spring\.boot`, j.text) || strings.Contains(j.text, "io.quarkus") {
		return openJVM(j)
	}
	return j, nil
}

// settings returns the settings of a profile of Spring as properties; "" is for those that always hold.
func (j *java) settings(profile string) map[string]string {
	out := map[string]string{}
	name := "application" + when(profile != "", "-"+profile) + ".*"
	dir := path.Join(j.dir, "src/main/resources")
	for _, file := range j.glob(path.Join(dir, name), path.Join(dir, "config", name)) {
		if path.Ext(file) != ".properties" {
			j.loosely(file).flatten(out)
			continue
		}
		for _, found := range compiled(`(?m)^[ \t]*([%\w.-]+)[ \t]*[=:][ \t]*(.*)$`).FindAllStringSubmatch(j.code(file), -1) {
			out[found[1]] = strings.TrimSpace(found[2])
		}
	}
	return out
}

// property returns a setting as it is in production.
func (j *java) property(name string) string {
	active := cmp.Or(j.profile, find(`^(?:\$\{\w+:)?([\w-]+)`, j.settings("")["spring.profiles.active"]))
	return cmp.Or(j.settings(active)[name], j.settings("")[name])
}

// propertyVariable returns the variable that wins over a setting.
func propertyVariable(name string) string {
	return strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(name))
}

const javaDrivers = `postgres org.postgresql r2dbc-postgresql
mysql mysql-connector
mariadb mariadb-java-client
sqlserver mssql-jdbc
mongodb starter-data-mongodb
redis starter-data-redis`

func jdbcURL(kind string) string {
	if family(kind) == "postgres" {
		kind = "postgresql"
	}
	return "jdbc:" + kind + "://${DATABASE_HOST}:${DATABASE_PORT}/${DATABASE_NAME}"
}

func (j *java) needs() {
	j.decide("Spring Boot", j.file)
	j.readSettings(".properties", ".yml", ".yaml")
	found := drivers(javaDrivers, j.file, func(name string) bool { return strings.Contains(j.text, name) })
	j.profile = cmp.Or(when(len(j.settings("prod")) > 0, "prod"), when(len(j.settings("production")) > 0, "production"))
	named := family(find(`jdbc:(\w+):`, j.property("spring.datasource.url")))
	if slices.ContainsFunc(found, func(d driver) bool { return family(d.kind) == named }) {
		found = slices.DeleteFunc(found, func(d driver) bool { return isSQL(d.kind) && family(d.kind) != named })
	}
	j.compose.resources = slices.DeleteFunc(j.compose.resources, func(r Resource) bool {
		return !slices.ContainsFunc(found, func(d driver) bool { return d.kind == r.Type })
	})
	j.databases(found)
	j.connect()
	j.keepUploads()
	j.fillKeys(j.settings(""), propertyVariable)
	j.fillKeys(j.settings(j.profile), propertyVariable)
	if matches(local, j.property("server.address")) {
		j.set("SERVER_ADDRESS", "0.0.0.0", "server.address is localhost")
	}
	if j.profile != "" {
		others := slices.DeleteFunc(findAll(`(?:^|,)\s*([\w-]+)`, j.settings("")["spring.profiles.active"]),
			func(name string) bool {
				return name == j.profile || matches(`^(?:dev|local|test|default|h2|hsql|mysql|maria|postgres)`, name)
			})
		j.set("SPRING_PROFILES_ACTIVE", strings.Join(append([]string{j.profile}, others...), ","), "application-"+j.profile)
	}
	if strings.Contains(j.text, "jhipster") && j.mentions(`base64-secret`, ".yml", ".java") {
		j.generate("JHIPSTER_SECURITY_AUTHENTICATION_JWT_BASE64_SECRET", 128, "JHipster")
	}
	j.set("SERVER_FORWARD_HEADERS_STRATEGY", "native", "Spring Boot behind the routers")
	j.web.Memory, j.web.Listens = 1024, true
	context := strings.TrimSuffix(cmp.Or(j.property("server.servlet.context-path"),
		j.property("server.servlet.contextPath")), "/")
	if strings.Contains(j.text, "starter-actuator") && !matches(`starter-(?:security|oauth|mail)`, j.text) &&
		!strings.Contains(context, "$") &&
		j.property("management.server.port")+j.property("management.endpoints.web.base-path") == "" {
		j.healthAt(context+"/actuator/health", "spring-boot-starter-actuator")
	}
}

// isBefore3 reports whether the app has version 1 or 2 of Spring Boot.
func (j *java) isBefore3() bool { return j.major() == 1 || j.major() == 2 }

// major returns the version of Spring Boot; 0 if the build does not tell.
func (j *java) major() int {
	const version = `(?:framework\.boot["')]+|spring-boot-(?:starter-parent|dependencies)\S*)\s*(?:<version>|` +
		`version \S)(\d)\.|` +
		`(?i:spring[.-]?boot[.-]?(?:version)?)(?:>| *= *["'])(\d)\.`
	return number(find(version, j.text+j.code("gradle/libs.versions.toml")))
}

const javaUser = "ENV JAVA_TOOL_OPTIONS=-XX:MaxRAMPercentage=75\nUSER 1000\n"

// image keeps the jar where the build puts it, because a Procfile has that path.
func (j *java) image() error {
	version, task, out := j.version(), "package", path.Join(j.dir, "target")
	if j.file != "pom.xml" {
		task, out = "bootJar", path.Join(j.dir, "build/libs")
	}
	j.Dockerfile = fmt.Sprintf(`%s && \
    mkdir /out && cp "$(ls -S %s/*.[jw]ar | head -n 1)" /out

FROM eclipse-temurin:%s-jre
WORKDIR /app
COPY --from=build /out %[2]s
RUN ln -s %[2]s/* app.jar && chown 1000 .
%[4]sCMD ["java", "-jar", "app.jar"]
`, j.buildStage(version, task), out, version, j.ownVolumes("1000")+javaUser)
	j.ignore = append(j.ignore, out)
	j.serve(j, javaPort)
	return nil
}

func (j *java) port() (int, string) {
	if port := portIn(`(\d+)\}?$`, j.property("server.port")); port != 0 {
		return port, "server.port in the settings"
	}
	return javaPort, "the usual one"
}
