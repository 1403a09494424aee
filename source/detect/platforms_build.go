package detect

import (
	"slices"
	"strings"
)

// stepsOf splits a command at "&&". A command whose steps may depend on each other's shell is one step.
func stepsOf(command string) (steps []string) {
	if matches(`["'(){}|;\n]|(?:^|&&)\s*(?:cd|export|source|\.) `, command) {
		return []string{strings.TrimSpace(command)}
	}
	for step := range strings.SplitSeq(command, "&&") {
		if step = strings.TrimSpace(step); step != "" {
			steps = append(steps, step)
		}
	}
	return steps
}

// inOrder returns a command that runs some commands until one fails.
func inOrder(commands ...string) string {
	commands = slices.DeleteFunc(slices.Clone(commands), func(c string) bool { return c == "" })
	for i, c := range commands {
		if len(commands) > 1 && matches(`[;|#\n]`, c) {
			commands[i] = commandLine([]string{"sh", "-c", c})
		}
	}
	return strings.Join(commands, " && ")
}

// installs matches a step that only installs the packages of the app's list, as each of our images does.
const installs = `^(?:(?:python3? -m )?pip3? install(?: -\S+)* (?:-r \S+|pip)|npm (?:ci|install|i)|yarn(?: install)?|` +
	`(?:pnpm|bun) (?:install|i)|(?:bundle|composer|poetry|pipenv) install|uv sync|go mod download)(?: -\S+)*$`

// usualBuild matches a step that runs the script "build".
const usualBuild = `^(?:npm run|(?:yarn|pnpm|bun)(?: run)?) build$`

// takeBuildCommands sorts the steps of the commands that build the app elsewhere. A build has no database here, so
// migrations run before each deployment instead.
func (l *detector) takeBuildCommands() {
	for _, e := range l.platforms {
		if e.buildCommand == "" {
			continue
		}
		if l.own != nil {
			l.decide("no buildCommand, which Railway does not run beside a Dockerfile either", e.file)
			continue
		}
		var moved []string
		for _, step := range stepsOf(e.buildCommand) {
			switch migrates := matches(migrations, step+l.scriptsIn(step)); {
			case matches(installs, step):
			case !migrates:
				e.buildSteps = append(e.buildSteps, step)
			case matches(migrations, step) && !strings.ContainsAny(step, "&;|\n"):
				moved = append(moved, step)
			default:
				e.unbuilt = append(e.unbuilt, step)
			}
		}
		if migration := inOrder(moved...); !strings.Contains(e.release, migration) {
			e.release = inOrder(migration, e.release)
		}
	}
}

// statedBuild returns the command that builds a Node app on Railway, where it replaces the script "build"; "" if there
// is none, or if it only runs that script.
func (n *node) statedBuild() string {
	for _, e := range n.platforms {
		steps := e.buildSteps
		if len(steps) == 0 || !strings.HasPrefix(e.file, "railway.") {
			continue
		}
		e.buildSteps = nil
		if len(steps) == 1 && matches(usualBuild, steps[0]) {
			return ""
		}
		n.decide(inOrder(steps...)+" in the build", e.file)
		for i, step := range steps {
			if matches(usualBuild, step) && n.app.dir == "." {
				steps[i], _ = n.buildScript("build")
			}
		}
		return when(n.app.dir != ".", "cd /app && ") + runnable(inOrder(steps...))
	}
	return ""
}

// runnable returns a command in a form that fits on the one line of a RUN instruction.
func runnable(command string) string {
	if !strings.Contains(command, "\n") {
		return command
	}
	return "printf '%s\\n' " + commandLine(strings.Split(command, "\n")) + " >/tmp/build.sh && sh -e /tmp/build.sh"
}

// addBuildSteps adds the build steps of other platforms to our image, if its last stage has the tools of the build.
// It names those that the image lacks.
func (l *detector) addBuildSteps() {
	const lastStage = "\nFROM base\n"
	for _, e := range l.platforms {
		steps := slices.DeleteFunc(e.buildSteps, func(step string) bool {
			task := find(`(collectstatic|assets:precompile|compilemessages)`, step)
			return l.buildNames("RUN "+step+"\n") || task != "" && !strings.ContainsAny(step, "&;") && l.buildNames(task)
		})
		if before, after, ok := strings.Cut(l.Dockerfile, lastStage); ok && len(steps) > 0 {
			l.Dockerfile = before + lastStage + l.buildStep(runnable(inOrder(steps...))) + after
			l.decide(inOrder(steps...)+" in the build", e.file)
			steps = nil
		}
		if left := inOrder(slices.Concat(steps, e.unbuilt)...); left != "" {
			l.check("the image is built without this command of %s; if the app needs it, add it to the Dockerfile: %s",
				e.file, left)
		}
	}
}
