package nomad

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"slipway/api"
	"slipway/source/draft"
)

// FileMax is the size of the largest file that is read, which is also Nomad's limit.
const FileMax api.Bytes = 1 << 20

// File is a file with its text, in UTF-8 and without a byte order mark.
type File struct{ Name, Text string }

// Options are the inputs of Read besides the job file. The later ones win.
type Options struct {
	// Shell is the environment of the command. NOMAD_VAR_x is a value for the variable x.
	Shell map[string]string
	// VarFiles have values for variables, in HCL or JSON.
	VarFiles []File
	// Vars are values for variables, by name.
	Vars map[string]string
}

// App is what a job file describes.
type App struct {
	// Name is that of the job, as the name of an app.
	Name string `json:"app"`
	// Manifest is its text. It refers to variables, and has none of their values that could be secret.
	Manifest string `json:"manifest"`
	// Jobs are those of the manifest that no timer starts.
	Jobs []string `json:"jobs"`
	// Variables are those that the app needs.
	Variables []Variable `json:"variables"`
	// Remarks are about all lines that were not taken as they are, in their order.
	Remarks []Remark `json:"remarks"`
}

// Variable is a variable of the app that the manifest refers to.
type Variable struct {
	Name string `json:"name"`
	// From says where Nomad got the value.
	From string `json:"from"`
	// Known says that Value is the value. Otherwise the user must find it.
	Known bool   `json:"known"`
	Value string `json:"-"`
}

// Read converts a job file. The function file() reads only below the directory of its name. If no task can be taken,
// the error comes with an App that has the remarks.
func Read(job File, o Options) (*App, error) {
	c := &converter{
		marks: &marks{}, top: draft.New("services", "jobs", "timers", "volumes", "configs"), names: map[string]bool{},
		volumes: map[string]*volume{}, app: &App{Jobs: []string{}, Variables: []Variable{}},
	}
	root, err := parse(job, o, c.marks)
	if err != nil {
		return nil, err
	}
	jobs := root.all("job")
	if len(jobs) != 1 {
		return nil, invalid(job.Name, 0, "it has %d job blocks; a job file has one", len(jobs))
	}
	c.convert(jobs[0])
	app := c.app
	app.Remarks = remarks(root)
	if len(c.tasks) == 0 {
		return app, invalid(job.Name, 0, "no task can run on a rack, so there is no manifest; a task needs an image")
	}
	for _, name := range slices.Sorted(maps.Keys(c.needed)) {
		app.Variables = append(app.Variables, c.needed[name])
	}
	app.Manifest, err = c.top.Write(app.comments(filepath.Base(job.Name))...)
	return app, err
}

func parse(job File, o Options, m *marks) (*node, error) {
	if api.Bytes(len(job.Text)) > FileMax {
		return nil, invalid(job.Name, 0, "it is larger than %s; is it a job file?", FileMax)
	}
	job.Text = strings.ReplaceAll(job.Text, "\r\n", "\n")
	if !strings.HasPrefix(strings.TrimSpace(job.Text), "{") {
		return parseHCL(job, o, m)
	}
	if len(o.Vars)+len(o.VarFiles) > 0 {
		return nil, invalid(job.Name, 0, "JSON has no variables; leave out --var and --var-file")
	}
	return parseJSON(job, m)
}

// invalid returns an error about a line of a file; 0 means no particular line.
func invalid(file string, line int, format string, args ...any) error {
	if line > 0 {
		file = fmt.Sprintf("%s:%d", file, line)
	}
	return api.Errorf(api.CodeInvalid, "%s: %s", file, fmt.Sprintf(format, args...))
}

// comments returns the head of the manifest, which keeps what the user must look at.
func (a *App) comments(file string) []string {
	const most = 200
	lines := []string{"Written from " + file + "."}
	for _, v := range a.Variables {
		lines = append(lines, fmt.Sprintf("The app needs %s: %s.", v.Name, v.From))
	}
	for _, r := range a.Remarks {
		if r.Kind != NoEffect {
			lines = append(lines, fmt.Sprintf("Line %s, %s, %s: %s.", r.Lines(), r.What, r.Kind, r.Why))
		}
	}
	lines = lines[:min(len(lines), most)]
	for i, line := range lines { // a manifest has variables even in its comments
		lines[i] = strings.ReplaceAll(line, "${", "{")
	}
	return lines
}
