package console

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
)

// form says what an action will do to the rack as it is now, and does it.
type form struct {
	Title string
	Says  string
	// Items are the things that it concerns, and Warnings what the user could regret.
	Items    []item
	Warnings []string
	// Files are shown before the fields.
	Files  []api.TemplateFile
	Fields []field
	// Confirm is the name that the user must type, because data are at stake.
	Confirm string
	// Anyway labels the box that accepts a loss for which the rack wants consent; "" for that of a deployment.
	Anyway string
	// Label is that of the button, and Also that of a second one; see call.also. Busy is what a user reads meanwhile.
	Label, Also, Busy string
	Danger            bool
	Command           string // of the CLI, which does the same; "" if there is none
	// Back is the page that the form belongs to, and Tab that of this page.
	Back, Tab string
	// Manual is the page of the manual that explains the form; "" for that of its tab.
	Manual string
	// Basis stands for the state that the form describes. The form is refused if that has changed since it was shown.
	Basis string
	// Again means that the form is shown once more before anything is done, with what follows from the input.
	Again bool
	// Upload means that the form has a source. AsksWhy shows the field for a reason, as Danger does.
	Upload, AsksWhy bool
	do              func() (outcome, error)

	// To is where the form is sent, Number its number, and Problem why it was refused.
	To, Number, Problem, Reason string
}

// item is a row in a list of things.
type item struct{ Tone, Word, Name, Says string }

// field is an input of a form.
type field struct {
	Name, Label, Help string
	// Kind is a type of <input>, or one of area, select, choice and folder; "" is text.
	Kind        string
	Value, Hint string
	Options     []option
	Required    bool
	// Stored says that Value is a setting as the rack has it now.
	Stored bool
	// More means that few people need it, so that it is behind a click.
	More bool
}

// option is an entry of a select.
type option struct{ Value, Label string }

// options returns entries whose labels are their values.
func options[T ~string](values ...T) (out []option) {
	for _, v := range values {
		out = append(out, option{string(v), string(v)})
	}
	return out
}

// Shown returns the fields that are behind a click, or the others.
func (f *form) Shown(more bool) []field {
	return slices.DeleteFunc(slices.Clone(f.Fields), func(one field) bool { return one.More != more })
}

// keep gives the fields the values that the user has sent. If the form was overtaken, the stored fields show the
// new state instead: their old values would undo the other change.
func (f *form) keep(l *call, overtaken bool) {
	for i := range f.Fields {
		if one := &f.Fields[i]; one.Stored && overtaken {
			one.Help = strings.TrimSpace(one.Help + " This field now shows the current value instead of what you entered.")
		} else if one.Kind != "hidden" && one.Kind != "password" { // no page repeats a secret
			one.Value = l.r.PostForm.Get(one.Name)
		}
	}
	f.Reason = l.field("reason")
}

// outcome is what an action leads to: a page with a sentence, or, if it has a title, an answer that is shown once.
type outcome struct {
	To   string // "" is the page of the form
	Says string

	Title    string
	Values   []secret
	Items    []item
	Warnings []string
	CLI      []cliFile
	Next     string // the label of the link to To
}

// secret is a value that a user has asked for.
type secret struct{ Name, Value string }

// said returns the outcome of a call that has nothing to show.
func said(text string, err error) (outcome, error) { return outcome{Says: text}, err }

// basis returns a digest of values.
func basis(values ...any) string {
	sum := sha256.New()
	if err := json.NewEncoder(sum).Encode(values); err != nil {
		panic(err) // they are of our types, which have come as JSON
	}
	return hex.EncodeToString(sum.Sum(nil)[:12])
}

// field returns a field of the form that was sent, or else a parameter of its address.
func (l *call) field(name string) string {
	if l.r.PostForm.Has(name) {
		return strings.TrimSpace(l.r.PostForm.Get(name))
	}
	return l.query(name)
}

// text returns a field as it was typed, with the line ends of Unix.
func (l *call) text(name string) string {
	return strings.ReplaceAll(l.r.PostForm.Get(name), "\r\n", "\n")
}

// checked reports whether a box was ticked.
func (l *call) checked(name string) bool { return l.r.PostForm.Get(name) != "" }

// also reports whether the form was sent with its second button.
func (l *call) also() bool { return l.checked("also") }

// whole returns a field that is a whole number, from 0. what names it for an error.
func (l *call) whole(name, what string) (int, error) {
	n, err := strconv.ParseInt(l.field(name), 10, 32)
	if err != nil || n < 0 {
		return 0, api.Errorf(api.CodeInvalid, "%s must be a whole number, 0 or higher, but you entered %.20q", what,
			l.field(name))
	}
	return int(n), nil
}

// lives are the choices for how long something exists.
var lives = []option{{"", "Never"}, {"12h", "In 12 hours"}, {"24h", "In 1 day"}, {"72h", "In 3 days"},
	{"168h", "In 7 days"}, {"720h", "In 30 days"}, {"2160h", "In 90 days"}, {"8760h", "In 1 year"}}

// span returns a field that is a duration; 0 if it is empty.
func (l *call) span(name string) (time.Duration, error) {
	if l.field(name) == "" {
		return 0, nil
	}
	return api.ParseDuration(l.field(name))
}

// find returns the element of a list that has a name. kind says what it is.
func find[T any](all []T, kind, name string, nameOf func(*T) string) (*T, error) {
	for i := range all {
		if nameOf(&all[i]) == name {
			return &all[i], nil
		}
	}
	return nil, api.Errorf(api.CodeNotFound, "there is no %s %.80q; someone may have removed it", kind, name)
}
