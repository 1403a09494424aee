package console

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/internal/engines"
	"slipway/manifest"
)

// showNewApp shows the ways to an app.
func showNewApp(l *call) (*page, error) {
	return &page{Title: "New app", Tab: "new", Still: true, Parts: []part{{ID: "new"}}}, l.may(api.RoleDeployer)
}

// newAppForm completes a form that creates an app. The name comes first, and the fields that few need last.
func (l *call) newAppForm(f *form, name string) *form {
	own := field{Name: "name", Label: "Name", Required: true, Hint: "shop", Value: name,
		Help: "Lowercase letters, digits and hyphens. The name becomes part of the app's address."}
	f.Fields = slices.Concat([]field{own}, teamField(l), f.Fields)
	f.Label, f.Back, f.Tab = cmp.Or(f.Label, "Deploy"), Path+"new", "new"
	return f
}

// resourceTypes returns the choices of a resource, the most common first.
func resourceTypes() (all []option) {
	for _, e := range engines.All() {
		all = append(all, option{e.Type, e.Title})
	}
	return all
}

// typeField asks for the type of a new resource.
func typeField() field {
	all := resourceTypes()
	return field{Name: "type", Label: "Type", Kind: "choice", Options: all, Value: all[0].Value}
}

// databaseField asks for the database of a new app, which may not start without it.
func databaseField() field {
	databases := slices.DeleteFunc(resourceTypes(), func(o option) bool { return !engines.Of(o.Value).Dump.Can() })
	return field{Name: "database", Label: "Database", Kind: "choice",
		Options: slices.Concat([]option{{"", "None"}}, databases),
		Help: "The app gets the database's URL in an environment variable such as DATABASE_URL. If your source has its " +
			"own manifest, add the database there instead."}
}

// firstChanges returns what a form adds to a manifest that the rack is to make.
func (l *call) firstChanges() (changes []api.ManifestChange, err error) {
	if kind := l.field("database"); kind != "" {
		changes = append(changes, api.ManifestChange{Kind: api.AddResource, Type: kind})
	}
	if l.field("port") == "" {
		return changes, nil
	}
	port, err := l.whole("port", "the port")
	return append(changes, api.ManifestChange{Kind: api.SetPort, Port: port}), err
}

// newApp creates the app of a form with its variables, and lets fill give it something to run. If that is refused, the
// app goes again.
func (l *call) newApp(fill func(app api.AppName) error) (outcome, error) {
	app := api.AppName(l.field("name"))
	set, notes, err := l.pasted("variables")
	if err = firstError(api.CheckName("app", string(app)), err); err == nil {
		err = l.createApp(app)
	}
	if err != nil {
		return outcome{}, err
	}
	if len(set) > 0 {
		_, err = l.rack.SetEnv(l, app, client.EnvChange{Set: set})
	}
	if err == nil {
		err = fill(app)
	}
	if err != nil && !unsure(err) {
		_ = l.rack.DeleteApp(l, app) // the first error is more useful
	}
	says := append([]string{"Created " + string(app) + "."}, notes...)
	return outcome{To: appPath(app, ""), Says: strings.Join(says, " ")}, err
}

func askNewUpload(l *call) (*form, error) {
	return l.uploadForm(&form{Title: "New app from an upload", Command: "slipway deploy -a NAME",
		Says: "Upload your source code, and the rack builds and deploys it. If you upload nothing, you get an empty app " +
			"that you can deploy to later.",
		Fields: slices.Concat(uploadFields, []field{databaseField(), variablesField, portField, fileField})}), nil
}

func askNewCompose(l *call) (*form, error) {
	pasted := composeField
	pasted.Required = true
	return l.uploadForm(&form{Title: "New app from a Compose file", Command: "slipway deploy -a NAME",
		Says:   "The rack converts the Compose file to a manifest, which you can edit later in Settings.",
		Fields: []field{pasted, variablesField}}), nil
}

func (l *call) uploadForm(f *form) *form {
	f.Upload = true
	f.do = func() (outcome, error) {
		d, err := l.uploaded()
		switch {
		case err != nil:
			return outcome{}, err
		case l.upload.Files == 0:
			return l.newApp(func(api.AppName) error { return nil })
		}
		return l.deployNewApp(d)
	}
	return l.newAppForm(f, "")
}

func askNewImage(l *call) (*form, error) {
	port := field{Name: "port", Label: "Port", Kind: "number", Required: true,
		Help: "The port that the image listens on. Enter 0 if it does not serve requests."}
	return l.newAppForm(&form{
		Title: "New app from an image", Command: "slipway deploy --image IMAGE --port PORT -a NAME",
		Fields: []field{{Name: "image", Label: "Image", Required: true, Hint: "nginx:1.30"}, port, databaseField(),
			variablesField},
		do: func() (outcome, error) {
			changes, err := l.firstChanges()
			if err != nil {
				return outcome{}, err
			}
			image := api.ManifestChange{Kind: api.SetImage, Image: l.field("image")}
			return l.newApp(func(app api.AppName) error {
				_, err := l.rack.ChangeManifest(l, app, append(changes, image)...)
				return err
			})
		},
	}, ""), nil
}

func askNewDatabase(l *call) (*form, error) {
	return l.newAppForm(&form{
		Title: "New database", Label: "Create database", Command: "slipway rack resources create TYPE --name NAME",
		Says: "This creates a standalone database that several apps can share. It appears in the list of apps. If only " +
			"one app needs a database, add it on that app's Data tab instead.",
		Fields: []field{typeField()},
		do: func() (outcome, error) {
			text, err := manifest.Alone(api.ResourceName(l.field("name")), l.field("type"), nil)
			if err != nil {
				return outcome{}, err
			}
			return l.newApp(func(app api.AppName) error {
				_, err := l.rack.ChangeShared(l, app, text)
				return err
			})
		},
	}, ""), nil
}

// repositoriesPage is the data of the page on which a user chooses a repository.
type repositoriesPage struct {
	Hosts         []api.GitHost
	Host          string
	Repositories  []api.GitRepository
	More          int
	Find, Problem string
	Admin         bool
}

// showRepositories lists the repositories of a git host. An admin of a rack without one gets the form for that.
func showRepositories(l *call) (*page, error) {
	if err := l.may(api.RoleDeployer); err != nil {
		return nil, err
	}
	hosts, err := l.rack.GitHosts(l)
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 && l.admin() {
		f, err := askAddGitHost(l)
		f.To, f.Number = Path+"new/host", formNumber()
		return &page{Title: f.Title, Tab: "new", Still: true, Parts: []part{{ID: "git-url"}, {ID: "ask", Data: f}}}, err
	}
	data := repositoriesPage{Hosts: hosts, Find: l.query("find"), Admin: l.admin()}
	if len(hosts) > 0 {
		data.Host = cmp.Or(l.query("host"), hosts[0].Name)
		all, err := l.rack.Repositories(l, data.Host)
		if err != nil { // its name can still be typed
			data.Problem = err.Error()
		}
		data.Repositories, data.More = first(slices.DeleteFunc(all, func(r api.GitRepository) bool {
			return !strings.Contains(strings.ToLower(r.Name), strings.ToLower(data.Find))
		}), rowsShown)
	}
	return &page{Title: "Choose a repository", Tab: "new", Still: true,
		Parts: []part{{ID: "repositories", Data: data}, {ID: "git-url"}}}, nil
}

func askNewRepository(l *call) (*form, error) {
	if l.query("by") == "url" {
		return askNewFromURL(l), nil
	}
	host := l.query("host")
	repo, err := l.rack.Repository(l, host, l.query("repository"))
	if err != nil {
		return nil, err
	}
	f := l.newAppForm(&form{
		Title: "New app from " + repo.Name, Command: fmt.Sprintf("slipway git connect %s -a NAME", repo.Name),
		Says: "The rack deploys the branch now, and again every time you push to it.",
		Fields: []field{
			{Name: "branch", Label: "Branch", Kind: "select", Options: options(repo.Branches...), Value: repo.Default},
			databaseField(), variablesField, portField, dirField, fileField,
		},
	}, appNameOf(repo.Name))
	f.Back = Path + "new/repository?" + url.Values{"host": {host}}.Encode()
	f.do = func() (outcome, error) { return l.newConnectedApp(host, repo.Name) }
	return f, nil
}

var dirField = field{Name: "dir", Label: "App directory", More: true, Help: dirHelp}

func askNewFromURL(l *call) *form {
	return l.newAppForm(&form{
		Title: "New app from a git URL", Command: "slipway git connect URL -a NAME",
		Says: "The rack deploys the branch now, and again every time you push to it.",
		Fields: []field{
			{Name: "repository", Label: "Repository URL", Required: true, Hint: exampleURL, Help: urlHelp},
			gitTokenField,
			{Name: "branch", Label: "Branch", Help: "Leave empty to use the default branch."},
			databaseField(), variablesField, portField, dirField, fileField, hostKeyField(""),
		},
		do: func() (outcome, error) { return l.newConnectedApp("", l.field("repository")) },
	}, "")
}

// newConnectedApp creates the app of a form, and connects it to a repository.
func (l *call) newConnectedApp(host, repository string) (outcome, error) {
	changes, err := l.firstChanges()
	if err != nil {
		return outcome{}, err
	}
	var g api.GitInfo
	o, err := l.newApp(func(app api.AppName) (err error) {
		if len(changes) > 0 {
			_, err = l.rack.ChangeManifest(l, app, changes...)
		}
		if err == nil {
			g, err = l.rack.ConnectGit(l, app, api.GitSettings{Host: host, Repository: repository,
				Branch: l.field("branch"), Dir: l.field("dir"), Manifest: l.field("file"), HostKey: l.field("hostkey")},
				l.field(gitTokenField.Name))
		}
		return err
	})
	if g.Reason == api.ReasonDeployKey {
		o.To, o.Says = appPath(g.App, "git"), o.Says+" "+addDeployKey
	}
	return o, err
}

// appNameOf proposes a name for the app of a repository; "" if that has none that fits.
func appNameOf(repository string) string {
	name := strings.Trim(strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(path.Base(repository))), "-")
	if api.CheckName("app", name) != nil {
		return ""
	}
	return name
}
