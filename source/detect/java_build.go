package detect

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"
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

// version returns the long-term release of Java that the app needs.
func (j *java) version() string {
	asked := number(find(`<(?:java\.version|maven\.compiler\.(?:release|source|target)|release)>(?:1\.)?(\d+)<|`+
		`(?:JavaLanguageVersion\.of|jvmToolchain)\((\d+)\)|sourceCompatibility\s*=\s*\D*(?:1[._])?(\d+)|`+
		`java\.runtime\.version=(?:1\.)?(\d+)`,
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
	name := j.inSource(`com\.vaadin\.flow\.component\.(?:board|charts|crud|dashboard|gridpro|map|` +
		`richtexteditor|spreadsheet)\.`)
	if name == "" {
		return ""
	}
	j.require(key)
	j.check("%s uses a commercial part of Vaadin, so the build needs your licence key for servers in %s", name, key)
	return "--mount=type=secret,id=" + key + ",env=" + key + " "
}
