package compose

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/consts"
	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/source/draft"
)

// findBases finds the builds that use the image of another build. Such a base is built even if its profile is not
// chosen, so it is added as a service without copies.
func (c *converter) findBases() {
	builders, lines := c.builders(), map[string][][]string{}
	for i := 0; i < len(c.services); i++ { // the list grows
		s := c.services[i]
		file := c.dockerfile(s)
		if file == "" {
			continue
		}
		if !hasKey(lines, file) {
			const most = 500
			text, _ := readFile(file) // the build says what is wrong with it
			lines[file] = imageLine.FindAllStringSubmatch(lineBreak.ReplaceAllString(text, ""), most)
		}
		bases := c.basesOf(s, lines[file], builders)
		for _, name := range sortedKeys(bases) {
			c.addBase(bases[name])
		}
		c.bases[s.Build] = bases
	}
}

// builders returns the services that are built, by the names of their images. Those that run win.
func (c *converter) builders() map[string]string {
	all := map[string]string{}
	for _, services := range []types.Services{c.project.DisabledServices, c.project.Services} {
		for _, name := range sortedKeys(services) {
			if s := services[name]; c.dockerfile(s) != "" {
				for _, image := range c.imageNames(s) {
					all[image] = name
				}
			}
		}
	}
	return all
}

// imageNames returns the names that Compose gives to the image that a service builds.
func (c *converter) imageNames(s types.ServiceConfig) []string {
	project, _ := c.vars.peek(consts.ComposeProjectName)
	names := []string{shortImage(cmp.Or(c.vars.value(s.Image), cmp.Or(project, c.vars.project)+"-"+s.Name))}
	for _, tag := range s.Build.Tags {
		names = append(names, shortImage(tag))
	}
	return names
}

// shortImage returns the name of an image without the parts that are defaults.
func shortImage(name string) string {
	return strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(name, "docker.io/"), "library/"), ":latest")
}

// basesOf returns the services whose images a build uses, by their names in its Dockerfile.
func (c *converter) basesOf(s types.ServiceConfig, lines [][]string, builders map[string]string) map[string]string {
	bases := map[string]string{}
	for _, name := range sortedKeys(s.Build.AdditionalContexts) {
		if service, ok := strings.CutPrefix(s.Build.AdditionalContexts[name], types.ServicePrefix); ok {
			bases[shortImage(name)] = service
		} else {
			c.refuse(s.Name, []string{"build", "additional_contexts", name}, "build.additional_contexts."+name,
				"a further context must be service:NAME")
		}
	}
	images, stages := c.usedImages(s, lines)
	for _, image := range images {
		switch other, built := builders[image]; {
		case !built, hasKey(bases, image), slices.Contains(c.imageNames(s), image): // its own name is meant to be pulled
		case slices.Contains(stages, image): // the engine would replace the whole stage
			c.problem(c.in(s.Name, "build"), "service %s: a stage of its Dockerfile has the name of the image of service %s; "+
				"rename the stage", s.Name, other)
		default:
			bases[image] = other
		}
	}
	return bases
}

// addBase adds the build of a service whose profile is not chosen.
func (c *converter) addBase(name string) {
	s, off := c.project.DisabledServices[name]
	if off && !slices.ContainsFunc(c.services, func(o types.ServiceConfig) bool { return o.Name == name }) {
		idle := types.ServiceConfig{Name: name}
		idle.Image, idle.Build, idle.Scale = s.Image, s.Build, new(0)
		c.services = append(c.services, idle)
		c.note(c.in(name), "service %s is built, because another build uses its image; it has no copies", name)
	}
}

// writeBases writes the images of other services that a build uses.
func (c *converter) writeBases(t *draft.Table, b *types.BuildConfig) {
	for _, name := range sortedKeys(c.bases[b]) {
		service := c.bases[b][name]
		t.Table("images").Text(name, cmp.Or(c.names[service], service))
	}
}

// dockerfile returns the file of the source that a service is built from, or "".
func (c *converter) dockerfile(s types.ServiceConfig) string {
	if s.Build == nil {
		return ""
	}
	file := absolute(s.Build.Context, s.Build.Dockerfile)
	if _, err := c.inside(file); err != nil || !c.has(file) {
		return ""
	}
	return file
}

var (
	// imageLine matches the instructions that decide on images: the keyword, the flags, and the rest.
	imageLine = pattern.New(`(?im)^\x{FEFF}?[ \t]*(FROM|ARG|COPY|RUN)((?:[ \t]+--\S+)*)[ \t]+(\S.{0,500})`)
	fromFlag  = pattern.New(`[-=,]from=([^\s,]+)`)
	lineBreak = pattern.New(`(?m)^[ \t]*#.*\n|\\[ \t]*\r?\n`)
)

// usedImages returns the images and the stages of a Dockerfile, up to the target of a service. lines are the matches of
// imageLine.
func (c *converter) usedImages(s types.ServiceConfig, lines [][]string) (images, stages []string) {
	args := map[string]string{}
	use := func(word string) {
		if name := expandArgs(word, args); !slices.Contains(stages, strings.ToLower(name)) {
			images = appendNew(images, shortImage(name))
		}
	}
	for _, line := range lines {
		switch keyword, words := strings.ToUpper(line[1]), strings.Fields(line[3]); {
		case keyword == "FROM" && slices.Contains(stages, strings.ToLower(s.Build.Target)):
			return images, stages
		case keyword == "FROM" && len(words) > 0:
			use(words[0])
			if len(words) == 3 {
				stages = append(stages, strings.ToLower(words[2]))
			}
		case keyword == "ARG" && len(images) == 0: // later arguments belong to a stage
			for _, word := range words {
				name, value, _ := strings.Cut(word, "=")
				args[name] = expandArgs(c.argument(s.Build, name, value), args)
			}
		default:
			for _, flag := range fromFlag.FindAllStringSubmatch(line[2], -1) {
				use(flag[1])
			}
		}
	}
	return images, stages
}

// argument returns the value that a build gives to an argument.
func (c *converter) argument(b *types.BuildConfig, name, otherwise string) string {
	given, named := b.Args[name]
	if given != nil {
		return c.vars.value(*given)
	}
	if value, set := c.vars.peek(name); named && set {
		return value
	}
	return otherwise
}

// expandArgs replaces the arguments in a word of a Dockerfile. It cuts what is too long for the name of an image.
func expandArgs(word string, args map[string]string) string {
	const nameMax = 255
	word = os.Expand(strings.Trim(word[:min(len(word), nameMax)], `"'`), func(variable string) string {
		name, otherwise, _ := strings.Cut(variable, ":-")
		return cmp.Or(args[name], otherwise)
	})
	return word[:min(len(word), nameMax)]
}
