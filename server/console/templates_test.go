package console

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

func (f *fakeRack) template() api.Template {
	return api.Template{Name: "ours/wiki", Format: api.Coolify, Description: "A wiki" + sick(f, hostile),
		Files: []api.TemplateFile{{Name: "wiki.yaml", Text: "# " + sick(f, "<script>alert(1)</script>\u202e") + `
services:
  wiki: {image: wiki, environment: [SERVICE_URL_WIKI_80, SERVICE_PASSWORD_ADMIN]}`}}}
}

func (f *fakeRack) ListTemplates(context.Context, *pb.TemplateRequest) (*pb.Document, error) {
	refused := api.Template{Name: "ours/agent", Refusal: "service agent wants the Docker socket" + sick(f, hostile)}
	return pb.Doc(api.Templates{Templates: []api.Template{f.template(), refused}}), nil
}

func (f *fakeRack) GetTemplate(context.Context, *pb.TemplateRequest) (*pb.Document, error) {
	return pb.Doc(f.template()), nil
}
