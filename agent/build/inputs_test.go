package build

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
)

type texts = map[string]string

// planWith returns the plan for a Dockerfile, in an app that has the variables MODE and LINK.
func planWith(t *testing.T, dockerfile string, in api.BuildInputs, given texts) (*plan, error) {
	t.Helper()
	job := &Job{}
	job.Build.Args, job.Build.Options.Args = texts{"MODE": "production", "LINK": "${SERVICE_URL}"}, given
	job.Build.Inputs = api.ServiceInputs{"web": in}
	source := treeOf(t, tarball(t, file("Dockerfile", "FROM busybox\n"+dockerfile)))
	return planBuild(source, &api.ServiceSpec{Name: "web", Build: &api.BuildSpec{}}, job)
}

func TestAnExclusiveBuildGetsOnlyItsInputs(t *testing.T) {
	in := api.BuildInputs{Exclusive: true, Args: texts{"A": "a", "HTTP_PROXY": "unlisted"}, Secrets: texts{"B": "b"}}
	p, err := planWith(t, "ARG MODE=development A B C", in, texts{"C": "given"})
	if err != nil {
		t.Fatal(err)
	}
	want := []texts{{"A": "a", "C": "given"}, {"B": "b", "C": "given"}}
	if diff := cmp.Diff(want, []texts{p.args, p.secrets}); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestAnArgumentThatNoBuildCanKnow(t *testing.T) {
	in := api.BuildInputs{Unknown: texts{"DSN": "${DB_URL}", "LINK": "${SERVICE_URL}"}}
	for dockerfile, refused := range map[string]bool{
		"ARG DSN": true, "ARG LINK": true, "ARG LINK=default": true,
		"ARG MODE": false, "ARG DSN=stand-in": false, "ARG DSN=stand-in\nARG DSN": false,
	} {
		_, err := planWith(t, dockerfile, in, nil)
		if refused != (err != nil) || refused && !strings.Contains(err.Error(), "a build cannot know the ${") {
			t.Errorf("%q: %v", dockerfile, err)
		}
		if _, err := planWith(t, dockerfile, in, texts{"DSN": "", "LINK": ""}); err != nil {
			t.Errorf("%q with given values: %v", dockerfile, err)
		}
	}
}

func TestInputsThatNoDockerfileReadsMakeNoSecondImage(t *testing.T) {
	for dockerfile, want := range map[string]int{"ARG MODE": 1, "ARG URL": 2} {
		keys := map[string]bool{}
		for _, url := range []string{"https://a.example", "https://b.example"} {
			p, err := planWith(t, dockerfile, api.BuildInputs{Args: texts{"URL": url}}, nil)
			if err != nil {
				t.Fatal(err)
			}
			key, _ := p.key(api.BuildSpec{})
			keys[key] = true
		}
		if len(keys) != want {
			t.Errorf("%q makes %d images, want %d", dockerfile, len(keys), want)
		}
	}
}

func TestTheLogHidesTheInputsOfABuild(t *testing.T) {
	job := &Job{}
	job.Build.Args = texts{"HOOK": "${SERVICE_URL}/hook?k=canary"}
	job.Build.Inputs = api.ServiceInputs{"web": {Secrets: texts{"npmrc": "abcdefgh"}}}
	got := newMask(job.privateValues()).text("abcdefgh https://a.example/hook?k=canary")
	if want := "**** https://a.example****"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
