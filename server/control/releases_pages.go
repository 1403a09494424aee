package control

import (
	"context"
	"slices"

	"slipway/api"
)

// readPages gives the services of a build the error pages that are files of its source.
func (s *Server) readPages(ctx context.Context, b *api.Build) error {
	var names []string
	for p := range errorPages(b.Services) {
		if p.File != "" && !slices.Contains(names, p.File) {
			names = append(names, p.File)
		}
	}
	if len(names) == 0 {
		return nil
	}
	if b.Source == "" {
		return api.Errorf(api.CodeInvalid,
			"the error page %s is a file of the source, and no source was uploaded; write the text of the page into the manifest", names[0])
	}
	source, err := s.cfg.Objects.Open(ctx, b.Source)
	if err != nil {
		return err
	}
	defer source.Close()
	texts, err := readSourceFiles(source, names, api.PausePageMax)
	if err != nil {
		return err
	}
	setPages(b.Services, texts)
	return nil
}

// keepPages gives the services of a release the error pages that its build has read.
func keepPages(specs, built []api.ServiceSpec) []api.ServiceSpec {
	setPages(specs, pagesOf(built))
	return specs
}

// usePages gives the services of an imported build the error pages in its archive. One of an older rack has none.
func usePages(specs []api.ServiceSpec, texts map[string]string) error {
	for file, text := range texts {
		if len(text) > api.PausePageMax {
			return api.Errorf(api.CodeExhausted, "the error page %.200q in the archive has %s, the limit is %s", file,
				api.Bytes(len(text)), api.Bytes(api.PausePageMax))
		}
	}
	setPages(specs, texts)
	return nil
}

// pagesOf returns the texts of the error pages that are files of the source, by name.
func pagesOf(built []api.ServiceSpec) map[string]string {
	texts := map[string]string{}
	for p := range errorPages(built) {
		if p.File != "" {
			texts[p.File] = p.Text
		}
	}
	return texts
}

// setPages sets the texts of the error pages that are files of the source.
func setPages(specs []api.ServiceSpec, texts map[string]string) {
	for p := range errorPages(specs) {
		if p.File != "" {
			p.Text = texts[p.File]
		}
	}
}

// errorPages visits the error pages of services.
func errorPages(specs []api.ServiceSpec) func(yield func(*api.ErrorPage) bool) {
	return func(yield func(*api.ErrorPage) bool) {
		for i := range specs {
			if specs[i].HTTP == nil {
				continue
			}
			for j := range specs[i].HTTP.Errors {
				if !yield(&specs[i].HTTP.Errors[j]) {
					return
				}
			}
		}
	}
}
