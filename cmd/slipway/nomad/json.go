package nomad

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// jsonReader makes a tree of JSON, with the lines of its values.
type jsonReader struct {
	*json.Decoder
	text         string
	offset, line int
}

func parseJSON(file File, m *marks) (*node, error) {
	r := &jsonReader{Decoder: json.NewDecoder(strings.NewReader(file.Text)), text: file.Text, line: 1}
	r.UseNumber()
	top, err := r.value("job", 0)
	if _, end := r.Token(); err == nil && end != io.EOF {
		err = errors.New("something follows the job")
	}
	if err != nil {
		return nil, invalid(file.Name, r.now(), "this is not JSON: %v; write it again with nomad job inspect", err)
	}
	root := &node{shape: block, children: top}
	if job := top[0].get("Job"); job != nil {
		root, job.name = top[0], "job"
	}
	job := root.get("job")
	if job.get("TaskGroups") == nil {
		return nil, invalid(file.Name, 0, "it has no TaskGroups; write it with: nomad job inspect JOB")
	}
	translate(job)
	job.walk(func(n *node) { hideSecrets(n, m) })
	return root, nil
}

// now returns the line that was read last.
func (r *jsonReader) now() int {
	offset := int(r.InputOffset())
	r.line, r.offset = r.line+strings.Count(r.text[r.offset:offset], "\n"), offset
	return r.line
}

// value reads the nodes of one value. null and empty lists have none.
func (r *jsonReader) value(name string, depth int) ([]*node, error) {
	token, err := r.Token()
	if err == nil && depth > depthMax {
		err = fmt.Errorf("it has more than %d levels", depthMax)
	}
	if err != nil || token == nil {
		return nil, err
	}
	n := node{name: name, line: r.now(), end: r.now()}
	open, nested := token.(json.Delim)
	if !nested {
		n.value = fmt.Sprint(token)
		return []*node{&n}, nil
	}
	var children []*node
	for r.More() {
		if open == '{' {
			if token, err = r.Token(); err != nil {
				return nil, err
			}
			name = fmt.Sprint(token)
		}
		some, err := r.value(name, depth+1)
		if err != nil {
			return nil, err
		}
		children = append(children, some...)
	}
	_, err = r.Token()
	n.end = r.now()
	switch {
	case open == '{':
		n.shape, n.children = block, children
		return []*node{&n}, err
	case len(children) == 0:
		return nil, err
	}
	return listOf(n, children), err
}

// hclNames are the names in HCL of the fields for which that is not the same in snake case.
var hclNames = map[string]string{
	"TaskGroups": "group", "Tasks": "task", "Constraints": "constraint", "Affinities": "affinity", "Spreads": "spread",
	"SpreadTarget": "target", "LTarget": "attribute", "RTarget": "value", "Operand": "operator", "Networks": "network",
	"DynamicPorts": "port", "ReservedPorts": "port", "Services": "service", "PortLabel": "port", "Checks": "check",
	"Templates": "template", "EmbeddedTmpl": "data", "DestPath": "destination", "SourcePath": "source", "Envvars": "env",
	"LeftDelim": "left_delimiter", "RightDelim": "right_delimiter", "RestartPolicy": "restart", "MemoryMB": "memory",
	"ReschedulePolicy": "reschedule", "MemoryMaxMB": "memory_max", "DiskMB": "disk", "SizeMB": "size", "MBits": "mbits",
	"Devices": "device", "VolumeMounts": "volume_mount", "ParameterizedJob": "parameterized", "Spec": "cron",
	"Specs": "crons", "LogConfig": "logs", "Artifacts": "artifact",
}

// labels are the fields that are the labels of blocks.
var labels = map[string]string{
	"job": "ID", "group": "Name", "task": "Name", "device": "Name", "volume": "Name", "port": "Label", "target": "Value",
}

var wordStart = pattern.New(`([a-z])([A-Z])`)

// translate gives the fields below a block their names in HCL, and removes those that Nomad has only filled with zero.
func translate(n *node) {
	var kept []*node
	for _, child := range n.children {
		field := child.name
		if child.name = hclNames[field]; child.name == "" {
			child.name = strings.ToLower(wordStart.ReplaceAllString(field, "${1}_$2"))
		}
		zero := child.shape == scalar && slices.Contains([]string{"", "0", "false"}, child.value)
		switch {
		case field == labels[n.name]:
			n.label = child.value
			continue
		case zero && (child.value == "" || !slices.Contains([]string{"Count", "Attempts", "Enabled", "RTarget"}, field)):
			continue
		case field == "Volumes":
			for _, volume := range child.entries() {
				volume.name, kept = "volume", append(kept, volume)
				translate(volume)
			}
			continue
		case field == "Value" && n.name == "port":
			child.name = "static"
		case child.shape == list:
			for _, item := range child.children {
				item.name = child.name
			}
		case !slices.Contains([]string{"Config", "Env", "Meta", "Header"}, field): // whose keys are the user's
			translate(child)
		}
		kept = append(kept, child)
	}
	n.children = kept
}

var secretName = pattern.New(`(?i)pass|secret|token|key|credential`)

// hideSecrets marks the variables whose names or values look like secrets. In JSON the variables of the job file are
// filled in, so nothing else tells which values came from them.
func hideSecrets(n *node, m *marks) {
	for _, v := range n.entries() {
		if (n.name == "env" || n.name == "meta") && v.shape == scalar && !strings.Contains(v.value, "${") &&
			(secretName.MatchString(v.name) || urlWithLogin.MatchString(v.value)) {
			v.value = m.secret(v.name, fmt.Sprintf("line %d, which looks like a secret", v.line), v.value)
		}
	}
}

var urlWithLogin = pattern.New(`://[^/@\s]*:[^/@\s]+@`)
