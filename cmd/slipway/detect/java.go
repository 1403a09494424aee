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
	j.text = compiled(`(?s)<!--.*?-->`).ReplaceAllString(l.code(j.file, when(j.dir != ".", path.Join(j.dir, j.file))), "")
	if !matches(`org\.springframework\.boot|spring\.boot`, j.text) || strings.Contains(j.text, "io.quarkus") {
		return openJVM(j)
	}
	return j, nil
}

// settings returns the settings of a profile of Spring as properties; "" is for those that always hold.
func (j *java) settings(profile string) map[string]string {
	out := map[string]string{}
	var flatten func(s *setting)
	flatten = func(s *setting) {
		if s != nil && s.scalar != "" {
			out[s.path] = s.scalar
		}
		for _, e := range s.all() {
			flatten(e)
		}
	}
	name := "application" + when(profile != "", "-"+profile) + ".*"
	for _, file := range j.glob(path.Join(j.dir, "src/main/resources", name),
		path.Join(j.dir, "src/main/resources/config", name)) {
		if path.Ext(file) != ".properties" {
			flatten(j.loosely(file))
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

const javaDrivers = `postgres org.postgresql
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
	j.readUses(".properties", ".yml", ".yaml")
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

// connect tells Spring where its databases are. Variables win over its settings.
func (j *java) connect() {
	const from = "Spring Boot"
	if r := j.database(); r != nil {
		for _, name := range []string{r.Type, family(r.Type), "postgresql"} {
			if j.profile == "" && len(j.settings(name)) > 0 && j.databaseIs(family(name)) {
				j.profile = name
			}
		}
		kind := cmp.Or(when(j.databaseIs("mysql") && strings.Contains(j.text, "mysql-connector"), "mysql"), r.Type)
		j.wired, j.ownSettings = true, true
		j.set("SPRING_DATASOURCE_URL", jdbcURL(kind), from)
		j.set("SPRING_DATASOURCE_USERNAME", "${DATABASE_USER}", from)
		j.set("SPRING_DATASOURCE_PASSWORD", "${DATABASE_PASS}", from)
		j.fitSchema(kind)
	} else if found := compiled(`^(?:\$\{\w+:)?(jdbc:(?:sqlite|h2:file|h2)):[~./\w-]+(;[^}]*)?\}?$`).FindStringSubmatch(
		j.property("spring.datasource.url")); found != nil && j.keepSQLite("spring.datasource.url") {
		j.set("SPRING_DATASOURCE_URL", found[1]+":"+dataDir+"/app.db"+found[2], "its file is in the volume")
	} else if matches(`h2database|hsqldb|sqlite-jdbc`, j.text) {
		j.check("the data of the embedded database end with the process: add the driver of Postgres, and run slipway init again")
	}
	if j.resource("redis") != nil {
		j.set("SPRING_"+when(!j.isBefore3(), "DATA_")+"REDIS_URL", "${REDIS_URL}",
			from)
	}
	if j.resource("mongodb") != nil {
		j.set("SPRING_DATA_MONGODB_URI", j.mongoURL(), from)
		if j.property("spring.data.mongodb.host")+j.property("spring.data.mongodb.port") != "" && j.isBefore3() {
			j.check("Spring Boot refuses the address of MongoDB beside spring.data.mongodb.host and port: remove these " +
				"from the settings")
		}
	}
}

// isBefore3 reports whether the app has version 1 or 2 of Spring Boot.
func (j *java) isBefore3() bool { return matches(`boot\S*\s*(?:<version>|version \S)[12]\.`, j.text) }

// keepUploads moves the directory for uploads into a volume, if a setting names it.
func (j *java) keepUploads() {
	for _, name := range sorted(j.settings("")) {
		if j.own == nil && matches(`(?i)(?:upload|storage)[\w.-]*(?:dir|directory|path|location|folder)$`, name) &&
			!strings.HasPrefix(name, "spring.") && j.inSource(savesUploads) != "" {
			j.keep("uploads", "/uploads", "uploads", name+" in the settings")
			j.set(propertyVariable(name), "/uploads/", "the volume uploads")
			return
		}
	}
}

// fitSchema makes settings that were written for an embedded database work with one that lasts.
func (j *java) fitSchema(kind string) {
	const from = "the settings are for an embedded database"
	driver := j.property("spring.datasource.driver-class-name") + j.property("spring.datasource.driverClassName")
	if matches(`h2|hsql`, driver) {
		j.set("SPRING_DATASOURCE_DRIVER_CLASS_NAME", cmp.Or(when(j.databaseIs("postgres"), "org.postgresql.Driver"),
			when(kind == "mysql", "com.mysql.cj.jdbc.Driver"), "org.mariadb.jdbc.Driver"), from)
	}
	dialect := j.property("spring.jpa.database-platform") + j.property("spring.jpa.properties.hibernate.dialect")
	if matches(`H2|HSQL`, dialect) {
		j.check("the settings name the dialect of H2: remove that line, so that Hibernate takes the one for %s", kind)
	}
	switch ddl := j.property("spring.jpa.hibernate.ddl-auto"); {
	case strings.HasPrefix(ddl, "create"):
		j.set("SPRING_JPA_HIBERNATE_DDL_AUTO", "update", "with create, each start would empty the database")
	case ddl == "" && strings.Contains(j.text, "data-jpa") && !matches(`flyway|liquibase`, j.text) &&
		!j.mentions(`(?i)create table`, ".sql"):
		j.set("SPRING_JPA_HIBERNATE_DDL_AUTO", "update", "nothing else makes the tables")
	}
}

// version returns the long-term release of Java that the app needs.
func (j *java) version() string {
	asked := number(find(`<(?:java\.version|maven\.compiler\.(?:release|source|target)|release)>(?:1\.)?(\d+)<|`+
		`(?:JavaLanguageVersion\.of|jvmToolchain)\((\d+)\)|sourceCompatibility\s*=\s*\D*(?:1[._])?(\d+)|java\.runtime\.version=(?:1\.)?(\d+)`,
		j.text+j.read("system.properties")))
	from := j.file
	if asked == 0 {
		asked, from = 21, "no version in "+j.file
		if gradle := j.gradleVersion(); j.isBefore3() || older(gradle, "7.3") {
			asked = 11
		} else if older(gradle, "8.5") {
			asked = 17
		}
	}
	for _, release := range []int{8, 11, 17, 21, 25} {
		if asked <= release && !strings.Contains(j.text, "JavaLanguageVersion") {
			asked = release
			break
		}
	}
	j.decide(fmt.Sprint("Java ", asked), from)
	return fmt.Sprint(asked)
}

// gradleVersion returns that of the app's wrapper; "" if it has none, or is built with Maven.
func (j *java) gradleVersion() string {
	return when(j.file != "pom.xml", find(`gradle-(\d+(?:\.\d+)?)`, j.read("gradle/wrapper/gradle-wrapper.properties")))
}

// buildStage returns the stage that runs a task of Maven or Gradle, without the end of its last line.
func (j *java) buildStage(version, task string) string {
	image, command, cache := "maven:3-eclipse-temurin-"+version, "mvn --batch-mode "+task+" -DskipTests", ".m2"
	if profile := find(`<id>(prod|production)</id>`, j.text); profile != "" {
		j.decide("the profile "+profile+" of Maven", j.file)
		command += " -P" + profile
	}
	if j.dir != "." {
		command += " --also-make --projects " + commandLine([]string{j.dir})
	}
	if j.file != "pom.xml" {
		task = " --no-daemon " + when(j.dir != ".", ":"+strings.ReplaceAll(j.dir, "/", ":")+":") + task +
			when(j.has("gradle/profile_prod.gradle"), " -Pprod")
		image, command, cache = "gradle:"+cmp.Or(j.gradleVersion(), "8")+"-jdk"+version, "gradle"+task, ".gradle"
		if j.has("gradlew") && j.has("gradle/wrapper/gradle-wrapper.jar") {
			image, command = "eclipse-temurin:"+version+"-jdk", `sed -i 's/\r$//' gradlew && sh gradlew`+task
		}
	}
	j.ignore = append(j.ignore, "target", "build", ".gradle")
	return "FROM " + image + " AS build\nWORKDIR /src\nCOPY . .\nRUN --mount=type=cache,target=/root/" + cache + " " +
		j.licence() + command
}

// licence asks for the key that commercial parts of Vaadin need. It returns the option that gives it to the build.
func (j *java) licence() string {
	const key = "VAADIN_OFFLINE_KEY"
	name := j.inSource(`com\.vaadin\.flow\.component\.(?:board|charts|crud|dashboard|gridpro|map|richtexteditor|spreadsheet)\.`)
	if name == "" {
		return ""
	}
	j.require(key)
	j.check("%s uses a commercial part of Vaadin, so the build needs your licence key for servers in %s", name, key)
	return "--mount=type=secret,id=" + key + ",env=" + key + " "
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
