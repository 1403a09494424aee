package detect

import (
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"slipway/api"
)

const javaPort = 8080

// javaDefault is the version for an app that asks for none.
const javaDefault = "21"

var (
	javaVersion = regexp.MustCompile(`<(?:java\.version|maven\.compiler\.(?:release|source|target)|release)>(?:1\.)?(\d+)<|` +
		`JavaLanguageVersion\.of\((\d+)\)|sourceCompatibility\s*=\s*\D*(\d+)`)
	gradleVersion = regexp.MustCompile(`gradle-(\d+(?:\.\d+)?)`)
	springPort    = regexp.MustCompile(`(?m)^\s*server\.port\s*[=:]\s*(\d+)|^server:\s*\n\s+port:\s*(\d+)`)
)

// java proposes the image of an app with Spring Boot, and returns its port.
func (l *detector) java() (port int, err error) {
	text, from := l.read("pom.xml"), "pom.xml"
	for _, name := range []string{"build.gradle", "build.gradle.kts"} {
		if text == "" {
			text, from = l.read(name), name
		}
	}
	if !strings.Contains(text, "org.springframework.boot") {
		return 0, api.Errorf(api.CodeNotFound, "%s does not use Spring Boot, the only framework for Java that slipway init "+
			"knows; write a Dockerfile, and run it again for the rest", from)
	}
	l.decide("Spring Boot", from)
	version, why := javaDefault, "no version in "+from
	if found := javaVersion.FindStringSubmatch(text); found != nil {
		version, why = found[1]+found[2]+found[3], from
	}
	l.decide("Java "+version, why)
	for _, c := range []struct{ text, kind string }{{"org.postgresql", "postgres"}, {"mysql-connector", "mysql"},
		{"mariadb-java-client", "mariadb"}, {"data-redis", "redis"}} {
		if strings.Contains(text, c.text) {
			l.need(c.kind, c.text+" in "+from)
		}
	}
	if len(l.Resources) > 0 && l.Resources[0].Name == "database" {
		l.check("Spring does not read DATABASE_URL; set spring.datasource.url from DATABASE_HOST, DATABASE_PORT and " +
			"DATABASE_NAME, and the user and password from DATABASE_USER and DATABASE_PASS")
	}
	l.ignore = append(l.ignore, "target", "build", ".gradle")
	l.Dockerfile = fmt.Sprintf(`%s
FROM eclipse-temurin:%s-jre
COPY --from=build /app.jar /app.jar
USER 1000
CMD ["java", "-XX:MaxRAMPercentage=75", "-jar", "/app.jar"]
`, l.jar(from, version), version)
	l.springHealth(text)
	return l.springPort(), nil
}

// springHealth chooses the health check. A route for / in the source can be below that of its class.
func (l *detector) springHealth(build string) {
	for _, dir := range []string{"static", "public", "templates"} {
		if l.has("src/main/resources/" + dir + "/index.html") {
			return
		}
	}
	if strings.Contains(build, "spring-boot-starter-actuator") {
		l.health = "/actuator/health"
		l.decide("health check "+l.health, "spring-boot-starter-actuator")
		return
	}
	l.listens = true
}

// jar returns the stage that builds the program, with the version of Gradle that the app has.
func (l *detector) jar(from, version string) string {
	image, command := "maven:3-eclipse-temurin-"+version, "mvn --batch-mode package -DskipTests"
	dir, cache := "target", ".m2"
	if from != "pom.xml" {
		gradle := "8"
		found := gradleVersion.FindStringSubmatch(l.read("gradle/wrapper/gradle-wrapper.properties"))
		if found != nil {
			gradle = found[1]
		}
		image, command = "gradle:"+gradle+"-jdk"+version, "gradle --no-daemon bootJar"
		dir, cache = "build/libs", ".gradle"
	}
	return fmt.Sprintf(`FROM %s AS build
WORKDIR /src
COPY . .
RUN --mount=type=cache,target=/root/%s %s && \
    cp "$(ls %s/*.jar | grep -v -e -plain -e -sources | head -n 1)" /app.jar
`, image, cache, command, dir)
}

// springPort looks for a port in the settings.
func (l *detector) springPort() int {
	names, _ := fs.Glob(l.files, "src/main/resources/application.*") // the pattern is well formed
	for _, name := range names {
		if found := springPort.FindStringSubmatch(l.read(name)); found != nil {
			l.decide("port "+found[1]+found[2], name)
			port, _ := strconv.Atoi(found[1] + found[2]) // digits only
			return port
		}
	}
	l.decide(fmt.Sprintf("port %d", javaPort), "the usual one")
	return javaPort
}
