package redact

import (
	"reflect"
	"slices"

	"slipway/api"
)

// walker replaces the texts in a document. It leaves names, IDs and other strings with a type of their own alone.
type walker struct {
	// text returns the replacement of a text in a part of the document that is about some apps.
	text    func(string, []api.AppName) (string, error)
	changed bool
	err     error
}

func (w *walker) walk(v reflect.Value, apps []api.AppName) {
	switch v.Kind() {
	case reflect.Pointer:
		w.walk(v.Elem(), apps)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			w.walk(v.Index(i), apps)
		}
	case reflect.Struct:
		apps = withApp(apps, appOfStruct(v))
		for field, value := range v.Fields() {
			if field.IsExported() || field.Anonymous {
				w.walk(value, apps)
			}
		}
	case reflect.Map:
		if labels, ok := reflect.TypeAssert[map[string]string](v); ok { // those of a metric name its app
			apps = withApp(apps, api.AppName(labels["app"]))
		}
		for key, value := range v.Seq2() {
			item := reflect.New(value.Type()).Elem()
			item.Set(value)
			w.walk(item, apps)
			v.SetMapIndex(key, item)
		}
	case reflect.String:
		w.replace(v, apps)
	}
}

func (w *walker) replace(v reflect.Value, apps []api.AppName) {
	if v.Type() != reflect.TypeFor[string]() || v.Len() == 0 || w.err != nil {
		return
	}
	var text string
	if text, w.err = w.text(v.String(), apps); text != v.String() {
		w.changed = true
		v.SetString(text)
	}
}

// appOfStruct returns the app that a struct is about; "" if it does not say.
func appOfStruct(v reflect.Value) api.AppName {
	for field, value := range v.Fields() {
		switch {
		case field.Type == reflect.TypeFor[api.AppName]() && (field.Name == "App" || field.Name == "Name"):
			return api.AppName(value.String())
		case field.Type == reflect.TypeFor[api.ServiceKey](), field.Anonymous && value.Kind() == reflect.Struct:
			if app := appOfStruct(value); app != "" {
				return app
			}
		}
	}
	return ""
}

func withApp(apps []api.AppName, app api.AppName) []api.AppName {
	if app == "" || slices.Contains(apps, app) {
		return apps
	}
	return append(slices.Clip(apps), app)
}
