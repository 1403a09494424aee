package compose

import (
	"cmp"
	"os"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
)

// fromOrArg matches the instructions that decide on base images, with their first word after the flags.
var fromOrArg = pattern.New(`(?im)^[ \t]*(FROM|ARG)(?:[ \t]+--\S+)*[ \t]+(\S{1,255})`)

// checkBaseImages reports builds that begin with the image of another build. Docker finds that image on its machine,
// but a rack asks a registry for it.
func (c *converter) checkBaseImages() {
	builders, lines := map[string]types.ServiceConfig{}, map[string][][]string{}
	for _, s := range c.services {
		file := c.dockerfile(s)
		if file == "" {
			continue
		}
		if image := c.vars.value(s.Image); image != "" {
			builders[strings.TrimSuffix(image, ":latest")] = s
		}
		if !hasKey(lines, file) {
			const most = 100
			text, _ := readFile(file) // the build says what is wrong with it
			lines[file] = fromOrArg.FindAllStringSubmatch(text, most)
		}
	}
	for _, s := range c.services {
		file := c.dockerfile(s)
		for _, image := range c.baseImages(s, lines[file]) {
			other, built := builders[strings.TrimSuffix(image, ":latest")]
			if !built || c.dockerfile(other) == file { // then it is a stage, or meant to be pulled
				continue
			}
			report := c.warn
			if other.PullPolicy == types.PullPolicyNever {
				report = c.problem
			}
			report(c.in(s.Name, "build"), "service %s is built FROM the image that service %s builds, but a rack takes "+
				"base images only from registries; name an image of a registry, or make both stages of one Dockerfile",
				s.Name, other.Name)
		}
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

// baseImages returns the names after FROM. lines are the matches of fromOrArg in the Dockerfile of the service.
func (c *converter) baseImages(s types.ServiceConfig, lines [][]string) (images []string) {
	const nameMax = 255
	args := map[string]string{}
	for _, line := range lines {
		if strings.EqualFold(line[1], "FROM") {
			images = appendNew(images, os.Expand(line[2], func(variable string) string {
				name, otherwise, _ := strings.Cut(variable, ":-")
				return cmp.Or(args[name], otherwise)
			}))
		} else if len(images) == 0 { // later arguments belong to a stage
			name, value, _ := strings.Cut(line[2], "=")
			if given := s.Build.Args[name]; given != nil {
				value = c.vars.value(*given)
			}
			args[name] = strings.Trim(value[:min(len(value), nameMax)], `"'`)
		}
	}
	return images
}
