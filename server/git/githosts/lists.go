package githosts

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"slipway/api"
)

// listed is a repository in a list, as any of the hosts describes it.
type listed struct {
	Name     string `json:"full_name"`
	Path     string `json:"path_with_namespace"`
	Default  string `json:"default_branch"`
	Archived bool
}

// choicesPages is how many pages are read of a list from which a person chooses. What is beyond them can be typed.
const choicesPages = 6

// choices reads the first pages of a list. get asks for one, and returns its elements.
func choices[T comparable](path string, get func(call string) ([]T, error)) (all []T, err error) {
	var last []T
	for n := 1; n <= choicesPages && (n == 1 || len(last) == pageSize); n++ {
		page, err := get(paged(path, n))
		if err != nil || slices.Equal(last, page) {
			return all, err
		}
		all, last = append(all, page...), page
	}
	return all, nil
}

// Repositories returns repositories that the rack can read, by name. Archived ones are left out.
func (h *Host) Repositories(ctx context.Context) ([]api.GitRepository, error) {
	found, err := h.readable(ctx)
	all := []api.GitRepository{}
	for _, r := range found {
		if name := cmp.Or(r.Name, r.Path); !r.Archived && CheckName(name) == nil {
			all = append(all, api.GitRepository{Name: name, Default: line(r.Default)})
		}
	}
	slices.SortFunc(all, func(a, b api.GitRepository) int { return cmp.Compare(a.Name, b.Name) })
	return all, err
}

func (h *Host) readable(ctx context.Context) (all []listed, err error) {
	if h.key == nil {
		path := "/user/repos?sort=pushed&"
		if h.Kind == api.GitLab {
			path = "/projects?membership=true&order_by=last_activity_at&"
		}
		return choices(path, func(call string) (page []listed, err error) {
			err = h.send(ctx, h.token, call, nil, &page)
			return page, err
		})
	}
	var installations []struct{ ID int64 }
	if err := h.asApp(ctx, paged("/app/installations?", 1), nil, &installations); err != nil {
		return nil, err
	}
	for _, installation := range installations {
		var t appToken
		onlyNames := object{"permissions": object{"metadata": "read"}}
		if err := h.asApp(ctx, fmt.Sprintf("POST /app/installations/%d/access_tokens", installation.ID), onlyNames,
			&t); err != nil {
			return nil, err
		}
		some, err := choices("/installation/repositories?", func(call string) ([]listed, error) {
			var page struct{ Repositories []listed }
			err := h.send(ctx, t.Token, call, nil, &page)
			return page.Repositories, err
		})
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

// WithBranches describes a repository with its branches, the default one first.
func (r Repository) WithBranches(ctx context.Context) (api.GitRepository, error) {
	r, err := r.Refresh(ctx)
	if err != nil {
		return api.GitRepository{}, err
	}
	type branch struct{ Name string }
	found, err := choices(r.pick("/branches?", "/repository/branches?"), func(call string) ([]branch, error) {
		var page []branch
		err := r.call(ctx, call, nil, &page)
		return page, err
	})
	out := api.GitRepository{Name: r.Name, Default: line(r.Default), Branches: []string{line(r.Default)}}
	for _, b := range found {
		if b.Name != r.Default && CheckBranch(b.Name) == nil {
			out.Branches = append(out.Branches, b.Name)
		}
	}
	return out, err
}
