package releases

import (
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func TestAnOldBuildRunsWithoutTheInitContainerThatItHasNoImageFor(t *testing.T) {
	const text = `services:
  web: {image: app, initContainer: {image: tools, command: prepare}}
  job: {image: app, initContainer: {command: prepare}}`
	for _, old := range []bool{false, true} {
		m, err := manifest.Load(text, manifest.Options{})
		if err != nil {
			t.Fatal(err)
		}
		built := m.Builds()
		if old {
			built = []api.ServiceSpec{{Name: "web", Image: "app"}, {Name: "job", Image: "app"}}
		}
		specs := dropUnbuiltInits(m.Specs(), built)
		if web, job := specs[0].InitContainer, specs[1].InitContainer; (web == nil) != old || job == nil {
			t.Errorf("with an old build: %t; web has the init container %+v, and job has %+v", old, web, job)
		}
	}
}
