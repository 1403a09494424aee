package build

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moby/buildkit/exporter/containerimage/exptypes"
	dockerfile "github.com/moby/buildkit/frontend/dockerfile/builder"
	gateway "github.com/moby/buildkit/frontend/gateway/client"
	"github.com/moby/buildkit/session"
	"github.com/opencontainers/go-digest"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"
)

const (
	argPrefix = "build-arg:"
	// secretsAttr is the frontend attribute with the values to hide: secretValues as JSON.
	secretsAttr = "slipway:known"
)

// secretValues are the values that an image must not contain.
type secretValues struct {
	// Values are those of the environment and the arguments of this build, by name.
	Values map[string]string `json:"values"`
	// Given names the arguments that were given for this build. It is up to the user whether the image's configuration
	// contains them.
	Given []string `json:"given,omitempty"`
}

func dockerfileFrontend(sessions *session.Manager) gateway.BuildFunc {
	return func(ctx context.Context, c gateway.Client) (*gateway.Result, error) {
		return buildDockerfile(ctx, c, sessions)
	}
}

// buildDockerfile is BuildKit's frontend, except that it hides values of the environment. They fill ARGs, and would
// otherwise appear in the image's history and in the names of steps.
func buildDockerfile(ctx context.Context, c gateway.Client, sessions *session.Manager) (*gateway.Result, error) {
	var k secretValues
	opts := c.BuildOpts().Opts
	if doc, ok := opts[secretsAttr]; ok {
		if err := json.Unmarshal([]byte(doc), &k); err != nil {
			return nil, fmt.Errorf("read attribute %s: %w", secretsAttr, err)
		}
	}
	d := &maskingClient{Client: c, secrets: k, mask: newMask(k.Values)}
	result, err := dockerfile.Build(ctx, &pullingClient{Client: d, sessions: sessions})
	if err != nil {
		return nil, err
	}
	for key, doc := range result.Metadata {
		if key != exptypes.ExporterImageConfigKey && !strings.HasPrefix(key, exptypes.ExporterImageConfigKey+"/") {
			continue
		}
		config, told, err := d.config(doc)
		if err != nil {
			return nil, err
		}
		result.Metadata[key] = config
		for _, name := range told {
			if err := c.Warn(ctx, digest.FromString(name), exposedWarning(name), gateway.WarnOpts{}); err != nil {
				return nil, err
			}
		}
	}
	return result, nil
}

func exposedWarning(name string) string {
	return fmt.Sprintf("the value of %s is in the image's configuration (ENV, LABEL, CMD or the like), where all who may pull the image can read it; "+
		"processes get the environment without it, and a step by RUN --mount=type=secret,id=%s,env=%s", name, name, name)
}

// maskingClient is the frontend's client of the engine. It hides values.
type maskingClient struct {
	gateway.Client

	secrets secretValues
	mask    *mask
}

// Solve hides values in the names of steps, which the engine prints and stores in its cache. It also keeps the
// steps to the cache of their app and team.
func (d *maskingClient) Solve(ctx context.Context, req gateway.SolveRequest) (*gateway.Result, error) {
	if req.Definition != nil {
		req.Definition = req.Definition.CloneVT() // the frontend keeps using its own
		opts := d.BuildOpts().Opts
		scope := cacheScope{app: opts[appScopeAttr], shared: opts[sharedScopeAttr]}
		if err := keepApart(req.Definition, scope); err != nil {
			return nil, err
		}
		for _, step := range req.Definition.Metadata {
			for key, text := range step.Description {
				step.Description[key] = d.mask.text(text)
			}
			if step.ProgressGroup != nil {
				step.ProgressGroup.Name = d.mask.text(step.ProgressGroup.Name)
			}
		}
	}
	return d.Client.Solve(ctx, req)
}

// config hides values in the history of an image's configuration. told names the values that the rest of it contains:
// those stay, as what a Dockerfile puts there on purpose may be needed.
func (d *maskingClient) config(doc []byte) (config []byte, told []string, err error) {
	var image map[string]json.RawMessage
	var history []ocispecs.History
	if err := json.Unmarshal(doc, &image); err != nil {
		return nil, nil, fmt.Errorf("read the image's configuration: %w", err)
	}
	if h := image["history"]; h != nil {
		if err := json.Unmarshal(h, &history); err != nil {
			return nil, nil, fmt.Errorf("read the image's history: %w", err)
		}
	}
	for i := range history {
		history[i].CreatedBy = d.maskHistory(history[i].CreatedBy)
		history[i].Comment = d.maskHistory(history[i].Comment)
	}
	rest := strings.Join(textsIn(image["config"]), "\n")
	for _, name := range slices.Sorted(maps.Keys(d.secrets.Values)) {
		value := d.secrets.Values[name]
		if !slices.Contains(d.secrets.Given, name) && worthHiding(name, value) && strings.Contains(rest, value) {
			told = append(told, name)
		}
	}
	if history != nil {
		if image["history"], err = json.Marshal(history); err != nil {
			return nil, nil, fmt.Errorf("write the image's history: %w", err)
		}
	}
	config, err = json.Marshal(image)
	return config, told, err
}

// textsIn returns all strings in a JSON document, including the keys.
func textsIn(doc []byte) (texts []string) {
	d := json.NewDecoder(bytes.NewReader(doc))
	for {
		t, err := d.Token()
		if err != nil {
			return texts
		}
		if text, ok := t.(string); ok {
			texts = append(texts, text)
		}
	}
}

// maskHistory hides values in a line of the history, and those of build arguments even if they are short.
func (d *maskingClient) maskHistory(line string) string {
	opts := d.BuildOpts().Opts
	line += " "
	for name, value := range d.secrets.Values {
		if value != "" && opts[argPrefix+name] == value {
			line = strings.ReplaceAll(line, " "+name+"="+value+" ", " "+name+"="+hidden+" ")
		}
	}
	return d.mask.text(strings.TrimSuffix(line, " "))
}
