package api

import (
	"cmp"
	"strings"
	"time"

	"slipway/api/pattern"
)

// The value of a variable can refer to one that several apps share. "@shared:NAME" is set once for a team or for the
// rack. "@store:NAME/PATH" is in a secret store, where a program of the servers reads it.
const (
	SharedPrefix = "@shared:"
	StorePrefix  = "@store:"
)

// IsShared reports whether the value of a variable is meant as a reference to a shared one.
func IsShared(value string) bool {
	return strings.HasPrefix(value, SharedPrefix) || strings.HasPrefix(value, StorePrefix)
}

// StoreReference is the place of a value in a secret store.
type StoreReference struct{ Store, Path string }

// No part of a path begins with a dot or a hyphen, so it cannot lead upwards, and is no flag.
var storeRule = pattern.New(`^([a-z0-9][a-z0-9-]*)/(\w[\w.@+=-]*(?:/\w[\w.@+=-]*)*(?:#\w[\w.-]*)?)$`)

// ReadStoreReference reads a reference that begins with StorePrefix.
func ReadStoreReference(value string) (StoreReference, error) {
	const most = 500
	text, ok := strings.CutPrefix(value, StorePrefix)
	parts := storeRule.FindStringSubmatch(text)
	if !ok || parts == nil || len(text) > most {
		return StoreReference{}, Errorf(CodeInvalid,
			"%.200q names no value in a secret store; write it as %sopenbao/slipway/shop/db#password", value, StorePrefix)
	}
	return StoreReference{parts[1], parts[2]}, nil
}

// OwnFolder returns the name of the app's folder below "slipway/" in secret stores and at AWS, or "" if it has none.
func (a *App) OwnFolder() AppName {
	if a.NoFolder {
		return ""
	}
	return cmp.Or(a.Folder, a.Name)
}

// Folders returns the paths in secret stores and at AWS that deployers of an app may use.
func (a *App) Folders() []string {
	var folders []string
	if own := a.OwnFolder(); own != "" {
		folders = append(folders, "slipway/"+string(own)+"/")
	}
	if a.Team != "" {
		folders = append(folders, "slipway-teams/"+string(a.Team)+"/")
	}
	return folders
}

// SharedVariable describes a shared value, without telling it.
type SharedVariable struct {
	Reference string `json:"reference"`
	// Team is "" for a value of the whole rack, and for one in a secret store.
	Team    TeamName  `json:"team,omitempty"`
	Author  string    `json:"author"`
	Changed time.Time `json:"changed"`
	// Apps use it, as far as the caller may see them. Behind are those of them that still have an older value.
	Apps   []AppName `json:"apps"`
	Behind []AppName `json:"behind,omitempty"`
	// Gated are those of Behind that the rack does not deploy by itself, because they have gates.
	Gated []AppName `json:"gated,omitempty"`
	// Problem says why it cannot be read, or why the rack does not bring it to more apps.
	Problem string `json:"problem,omitempty"`
}
