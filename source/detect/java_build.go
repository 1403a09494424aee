package detect

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// builds returns the files that build the app and its modules, with what they take from the catalog of Gradle.
func (j *java) builds() string {
	text := j.code(j.file)
	if j.dir != "." {
		own := j.code(path.Join(j.dir, j.file))
		text += own
		for _, name := range j.glob("*/"+j.file, "*/*/"+j.file) {
			module := regexp.QuoteMeta(path.Base(path.Dir(name)))
			text += when(path.Dir(name) != j.dir && matches(`[:>]`+module+`["'<]`, own), j.code(name))
		}
	}
	for line := range strings.Lines(j.code("gradle/libs.versions.toml")) {
		alias := strings.ReplaceAll(find(`^([\w-]+) *=`, line), "-", `\.`)
		text += when(alias != "" && matches(`(?m)^\s*[^t\s].*libs\.(?:plugins\.)?`+alias+`[)\s]`, text), line)
	}
	return compiled(`(?s)<!--.*?-->`).ReplaceAllString(text, "")
}

// gradleProject returns what the tasks of the app's module begin with. It may have another name than its directory.
func (j *java) gradleProject() string {
	named := find(`project\(["']:([\w:-]+)["']\)\.projectDir.*["'/]`+regexp.QuoteMeta(j.dir)+`["']`,
		j.code(j.glob("settings.gradle*")...))
	return when(j.dir != ".", ":"+cmp.Or(named, strings.ReplaceAll(j.dir, "/", ":"))+":")
}

// javaTool is the name of Java for version managers, and that of its image.
const javaTool = "java|eclipse-temurin"

// version returns the long-term release of Java that the app needs.
func (j *java) version() string {
	asked := number(find(`<(?:java\.version|maven\.compiler\.(?:release|source|target)|release)>(?:1\.)?(\d+)<|`+
		`(?:JavaLanguageVersion\.of|jvmToolchain)\((\d+)\)|sourceCompatibility\s*=\s*\D*(?:1[._])?(\d+)|`+
		`java\.runtime\.version=(?:1\.)?(\d+)`,
		j.text+j.read("system.properties")))
	from := j.file
	if asked == 0 {
		asked, from = j.otherVersion()
	}
	if asked == 0 {
		asked, from = j.likelyVersion(), "no version in "+j.file
	}
	if !strings.Contains(j.text, "JavaLanguageVersion") {
		asked = max(asked, upstream.JavaReleaseFor(asked).Version)
	}
	j.decide(fmt.Sprint("Java ", asked), from)
	return fmt.Sprint(asked)
}

// otherVersion returns the version of a version manager, of Micronaut's settings or of Maven's compiler plugin, or 0.
func (j *java) otherVersion() (version int, from string) {
	if from, pinned := j.managedVersion(javaTool, ".java-version"); pinned != "" {
		return number(strings.TrimPrefix(pinned, "1.")), from
	}
	if asked := find(`<(?:jdk\.version|source)>(?:1\.)?(\d+)<`, j.text); asked != "" && j.heeds(javaTool, asked, j.file) {
		return number(asked), j.file
	}
	return 0, ""
}

// likelyVersion returns the newest release of Java that the tools of a build without a version run on.
func (j *java) likelyVersion() int {
	version := number(j.usual.Java)
	switch {
	case j.isBefore3():
		version = 11
	case j.major() == 3 || !j.Left.IsZero() || matches(`lombok|kotlin|mapstruct`, j.text):
		// Later ones need newer libraries, and run annotation processors only if the build names them.
		version = min(version, 21)
	}
	for i, r := range slices.Backward(upstream.JavaReleases) {
		if version == r.Version && i > 0 && older(j.gradleVersion(), r.FirstGradle) {
			version = upstream.JavaReleases[i-1].Version
		}
	}
	return version
}

// gradle returns the image in which Gradle builds for a version of Java, and the command that starts it.
func (j *java) gradle(version string) (image, command string) {
	release, wrapper := upstream.JavaReleaseFor(number(version)), j.gradleVersion()
	if number(wrapper) >= 9 && number(version) < 17 { // it can compile for older ones, but does not run on them
		version = "17"
	}
	tooOld := number(version) >= release.Version && older(wrapper, release.FirstGradle)
	// Before Java 25, a wrapper that is slightly too old usually works.
	if j.has("gradlew") && j.has("gradle/wrapper/gradle-wrapper.jar") && (!tooOld || release.Version < 25) {
		return "eclipse-temurin:" + version + "-jdk", `sed -i 's/\r$//' gradlew && sh gradlew`
	}
	if tooOld {
		j.decide("Gradle "+release.Gradle, "Gradle "+wrapper+" does not run on Java "+version)
		wrapper = ""
	}
	return "gradle:" + cmp.Or(wrapper, release.Gradle) + "-jdk" + version, "gradle"
}

// gradleVersion returns that of the app's wrapper; "" if it has none, or is built with Maven.
func (j *java) gradleVersion() string {
	return when(j.file != "pom.xml", find(`gradle-(\d+(?:\.\d+)?)`, j.read("gradle/wrapper/gradle-wrapper.properties")))
}

// buildStage returns the stage that runs a task of Maven or Gradle, without the end of its last line.
func (j *java) buildStage(version, task string) string {
	image := "maven:" + upstream.Maven + "-eclipse-temurin-" + version
	command, cache := "mvn --batch-mode "+task+" -DskipTests", ".m2"
	if profile := find(`<id>(prod|production)</id>`, j.text+j.code(j.file)); profile != "" {
		j.decide("the profile "+profile+" of Maven", j.file)
		command += " -P" + profile
	}
	if j.dir != "." {
		command += " --also-make --projects " + commandLine([]string{j.dir})
	}
	if j.file != "pom.xml" {
		task = " --no-daemon " + j.gradleProject() + task +
			when(j.has("gradle/profile_prod.gradle"), " -Pprod")
		image, command = j.gradle(version)
		command, cache = command+task, ".gradle"
	}
	j.ignore = append(j.ignore, "target", "build", ".gradle")
	return "FROM " + image + " AS build\nWORKDIR /src\nCOPY . .\nRUN --mount=type=cache,target=/root/" + cache + " " +
		j.licence() + command
}

// licence asks for the key that commercial parts of Vaadin need. It returns the option that gives it to the build.
func (j *java) licence() string {
	const key = "VAADIN_OFFLINE_KEY"
	name := j.inSource(`com\.vaadin\.flow\.component\.(?:board|charts|crud|dashboard|gridpro|map|` +
		`richtexteditor|spreadsheet)\.`)
	if name == "" {
		return ""
	}
	j.require(key)
	j.check("%s uses a commercial part of Vaadin, so the build needs your licence key for servers in %s", name, key)
	return "--mount=type=secret,id=" + key + ",env=" + key + " "
}
