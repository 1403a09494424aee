package releases

import (
	"bytes"
	"slices"
	"testing"

	"slipway/api"
	"slipway/server/secrets"
)

// plainKeys is a keyring that encrypts nothing.
type plainKeys struct{}

func (plainKeys) Seal(plain, _ []byte) []byte           { return bytes.Clone(plain) }
func (plainKeys) SealStable(plain, _ []byte) []byte     { return bytes.Clone(plain) }
func (plainKeys) Open(sealed, _ []byte) ([]byte, error) { return sealed, nil }
func (plainKeys) Digest(plain []byte) string            { return string(plain) }

func TestImagesFromBeforeInputsAreNotBuiltAgainForThem(t *testing.T) {
	mk := New(Config{Secrets: secrets.New(plainKeys{})})
	b := &api.Build{Services: []api.ServiceSpec{{Name: "web", Build: &api.BuildSpec{}}}}
	release := func(mode, url string) *api.Release {
		r := &api.Release{Services: b.Services}
		in := api.BuildInputs{Args: map[string]string{"URL": url}, Unknown: map[string]string{"DSN": "${DB_URL}", "NEW": "${DB_URL}"}}
		err := mk.cfg.Secrets.SealRelease(r,
			api.ReleaseSecrets{Env: map[string]string{"MODE": mode}, Inputs: api.ServiceInputs{"web": in}})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	changes := func(recipe *api.BuildRecipe, r *api.Release, want ...string) {
		t.Helper()
		if got, err := mk.ChangedArguments(recipe, r); err != nil || !slices.Equal(got, want) {
			t.Errorf("changed arguments: got %v, %v; want %v", got, err, want)
		}
	}

	old := mk.newRecipe(b, api.BuildSecrets{Env: map[string]string{"MODE": "a"}}, "ARG MODE URL DSN")
	changes(old, release("a", "https://shop"))
	changes(old, release("b", "https://shop"), "MODE")

	again, err := mk.ForRebuild(old, release("b", "https://shop"))
	if in := again.Inputs["web"]; err != nil || in.Args["URL"] != "https://shop" || len(in.Unknown) != 1 || in.Unknown["NEW"] == "" {
		t.Fatalf("the rebuild gets %+v, %v; want the URL, and to do without DSN as before", in, err)
	}
	changes(again.Recipe, release("b", "https://shop"))
	changes(again.Recipe, release("b", "https://store"), "URL")
}

func TestTheRecipeOfAnExclusiveBuildHasOnlyItsArguments(t *testing.T) {
	mk := New(Config{Secrets: secrets.New(plainKeys{})})
	b := &api.Build{
		Manifest: `args: ["A=${HOST}", B, C=1]`,
		Services: []api.ServiceSpec{{Name: "web", Build: &api.BuildSpec{Args: []string{"A=shop", "B", "C=1"}}}},
	}
	recipe := mk.newRecipe(b, api.BuildSecrets{Inputs: api.ServiceInputs{"web": {Exclusive: true}}}, "ARG A B MODE")
	if want := []string{"A", "B", "HOST"}; !slices.Equal(recipe.Arguments, want) {
		t.Errorf("got %v, want %v", recipe.Arguments, want)
	}
}
