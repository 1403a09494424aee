package githosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
)

// object is the body of a call.
type object map[string]any

// Repository is a repository at a host.
type Repository struct {
	ID   int64
	Name string
	// Default is its default branch. Only Refresh sets it.
	Default string
	host    *Host
}

var (
	nameRule   = regexp.MustCompile(`^\.?[\w-][\w.-]{0,99}(/\.?[\w-][\w.-]{0,99}){1,9}$`)
	commitRule = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)
)

// CheckName returns an error if a text cannot name a repository.
func CheckName(name string) error {
	if !nameRule.MatchString(name) {
		return api.Errorf(api.CodeInvalid, "%.100q is not the name of a repository; write it as OWNER/NAME", name)
	}
	return nil
}

// CheckBranch returns an error if a text cannot name a branch.
func CheckBranch(name string) error {
	odd := func(r rune) bool { return r <= ' ' || strings.ContainsRune("~^:?*[\\\x7f", r) }
	if len(name) > 255 || strings.ContainsFunc(name, odd) || strings.Contains(name, "..") ||
		slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return part == "" || part[0] == '.' }) {
		return api.Errorf(api.CodeInvalid, "%.100q is not the name of a branch", name)
	}
	return nil
}

// Repository returns a repository without asking for it. id is 0 if it is not known.
func (h *Host) Repository(id int64, name string) Repository {
	return Repository{ID: id, Name: name, host: h}
}

func (r Repository) gitlab() bool { return r.host.Kind == api.GitLab }

// pick returns what is for GitHub and Gitea, or what is for GitLab.
func (r Repository) pick(others, gitlab string) string {
	if r.gitlab() {
		return gitlab
	}
	return others
}

// call makes a call whose path is below that of the repository.
func (r Repository) call(ctx context.Context, call string, body, into any) error {
	method, path, _ := strings.Cut(call, " ")
	return r.send(ctx, method+" "+r.pick("/repos/"+r.Name, fmt.Sprint("/projects/", r.ID))+path, body, into)
}

func (r Repository) send(ctx context.Context, call string, body, into any) error {
	token, err := r.token(ctx)
	if err == nil {
		err = r.host.send(ctx, token, call, body, into)
	}
	if statusOf(err) == http.StatusUnauthorized { // an App may have been installed again
		r.host.mu.Lock()
		defer r.host.mu.Unlock()
		delete(r.host.tokens, r.ID)
	}
	return err
}

// paged returns the path of a page of a list, from 1. The path ends with ? or &.
func paged(path string, page int) string {
	return fmt.Sprintf("GET %sper_page=%d&limit=%[2]d&page=%d", path, pageSize, page)
}

// list reads all pages of a list. items returns the elements of one.
func list[P any, T comparable](ctx context.Context, r Repository, path string, items func(P) []T) (all []T, err error) {
	var last []T
	for n := 1; n <= pagesMax; n++ {
		var page P
		if err := r.call(ctx, paged(path, n), nil, &page); err != nil {
			return nil, err
		}
		if slices.Equal(last, items(page)) { // some lists of Gitea have no pages
			return all, nil
		}
		last = items(page)
		all = append(all, last...)
		if len(last) != pageSize {
			return all, nil
		}
	}
	return nil, fmt.Errorf("%s lists %w at %s; the limit is %d", r.host.URL, errLongList, path, len(all))
}

var errLongList = errors.New("too many entries")

func whole[T any](page []T) []T { return page }

// Refresh asks for a repository by its ID, or by its name if it has none. Its name may have changed, and another
// repository may have the old one.
func (r Repository) Refresh(ctx context.Context) (Repository, error) {
	path := fmt.Sprint(r.pick("/repositories/", "/projects/"), r.ID)
	if r.ID == 0 {
		path = r.pick("/repos/"+r.Name, "/projects/"+url.PathEscape(r.Name))
	}
	var got struct {
		ID      int64
		Name    string `json:"full_name"`
		Path    string `json:"path_with_namespace"`
		Default string `json:"default_branch"`
	}
	if err := r.send(ctx, "GET "+path, nil, &got); err != nil {
		return r, err
	}
	if name := cmp.Or(got.Name, got.Path); got.ID == 0 || CheckName(name) != nil {
		return r, fmt.Errorf("%s names the repository %.100q, which the rack cannot use", r.host.URL, name)
	}
	return Repository{got.ID, cmp.Or(got.Name, got.Path), got.Default, r.host}, nil
}
