package copies

import (
	"maps"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

// variables reads "A=1|B=2".
func variables(text string) map[string]string {
	env := map[string]string{}
	for pair := range strings.SplitSeq(text, "|") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			env[name] = value
		}
	}
	return env
}

// cloneWith returns the app "app" in a rack that also has the app "shop".
func cloneWith(text string, env map[string]string) (*Copy, error) {
	m, err := manifest.Load(text, manifest.Options{Env: env, SkipRequired: true})
	if err != nil {
		return nil, err
	}
	service := func(k api.ServiceKey) (*api.ServiceSpec, bool) {
		if k.App != "shop" {
			return nil, false
		}
		return &api.ServiceSpec{Name: k.Service, Resource: "postgres", Internal: true}, true
	}
	return &Copy{Release: &api.Release{App: "app", Services: m.Specs()}, Secrets: m.Secrets(env), Service: service}, nil
}

func service(more string) string {
	return `{environment: ["*"], resources: {main: {type: postgres}, files: {type: s3}}, services: {web: {image: a, ` + more + `}}}`
}

func TestRoutesToDataOutsideAClone(t *testing.T) {
	for _, c := range []struct{ more, env, chosen, want string }{
		{more: "resources: [main, files]"},
		{more: "resources: [main]", env: "MAIN_URL=postgres://a:b@resource-main.shop:5432/app", want: "MAIN_URL"},
		{more: "resources: [main]", env: "MAIN_URL=https://api.example/db", want: "MAIN_URL"},
		{more: "resources: [main]", env: "MAIN_URL=postgres://localhost/app"},
		{more: "resources: [files]", env: "FILES_URL=s3://uploads", want: "FILES_URL"},
		{env: "A=jdbc:postgresql://10.0.0.5/app|B=mongodb+srv://u:p@x.example|C=redis://[fd00::1]", want: "A, B, C"},
		{env: "A=host=db.example dbname=app|B=u:p@tcp(db.example:3306)/app|C=Server=db.example;Database=a", want: "A, B, C"},
		{env: "DB_HOST=db.app.com|PGHOST=10.0.0.5|X=resource-db.shop", want: "DB_HOST, PGHOST, X"},
		{env: "RDS_HOSTNAME=a.example|DB_HOST_WRITE=a.example|PGHOSTADDR=10.0.0.5|ES_HOST=a.example",
			want: "DB_HOST_WRITE, ES_HOST, PGHOSTADDR, RDS_HOSTNAME"},
		{env: "DB_URL=jdbc:oracle:thin:@10.0.0.5:1521/p|Cache=10.0.0.5:6379,password=x", want: "Cache, DB_URL"},
		{env: "A=localhost:5432|B=api.example:54321|SITE_ES_URL=https://shop.example"},
		{env: "DB_HOST=db.example|DB_DATABASE=live", chosen: "DB_DATABASE=staging"},
		{env: "DB_HOST=db.example|DB_DATABASE=live", chosen: "DB_NAME=staging", want: "DB_HOST"},
		{more: "variables: {DB_NAME: live}", env: "DB_HOST=db.example", chosen: "DB_NAME=staging", want: "DB_HOST"},
		{env: "DB_HOST=web.app.com", want: "DB_HOST"},
		{env: "AWS_BUCKET=sqlite-backups", want: "AWS_BUCKET"},
		{env: "ELASTIC_HOST=a.example|ELASTIC_APM_SERVER_URL=https://apm.example", want: "ELASTIC_HOST"},
		{env: "AWS_BUCKET=uploads", want: "AWS_BUCKET"},
		{env: "AWS_BUCKET=uploads|AWS_ENDPOINT=http://minio:9000"},
		{env: "DB_HOST=db|PGHOST=/run/postgresql|REDIS_URL=redis://127.0.0.1|DB_URL=sqlite://data.db|DB_URI=./a.db"},
		{env: "API_URL=https://resource-center.example.com|APP_HOST=shop.example|RATE_BUCKET=10"},
		{more: `environment: ["DB_HOST=db.example"]`, want: "DB_HOST"},
		{more: `hooks: {before-promote: "psql postgres://db.example/app"}`, want: "a command of web"},
		{more: "volumeOptions: [{nfs: {server: n.example, path: /a, mountPath: /a}}]", want: "the NFS mount n.example:/a"},
		{more: `resources: [main], environment: ["DB_HOST=${MAIN_HOST}"]`, chosen: "MAIN_URL=postgres://db.example/new"},
		{env: "DB_HOST=db.example", chosen: "MAIN_URL=postgres://db.example/new", want: "DB_HOST"},
		{more: "variables: {DB_HOST: db.example}", chosen: "DB_HOST=new.example", want: "DB_HOST"},
	} {
		clone, err := cloneWith(service(c.more), variables(c.env+"|"+c.chosen))
		if err != nil {
			t.Fatal(err)
		}
		clone.Chosen = variables(c.chosen)
		if got := Settings(clone.Routes()); got != c.want {
			t.Errorf("%+v has the routes %q", c, got)
		}
	}
}

const withMailbox = `{resources: {out: {type: smtp}}, services: {web: {image: a, resources: [out]}}}`

func TestMailIsRedirected(t *testing.T) {
	plain := service("")
	for _, c := range []struct {
		to              Mail
		text, env, want string
	}{
		{text: withMailbox, env: "OUT_URL=smtp://p.example|OUT_HOST=p.example|OUT_PORT=587|OUT_PASSWORD=x",
			want: "OUT_URL=smtp://resource-out:1025|OUT_HOST=resource-out|OUT_PORT=1025|OUT_PASSWORD=withheld"},
		{text: withMailbox, env: "EMAIL_HOST=p.example|EMAIL_HOST_USER=token|EMAIL_HOST_PASSWORD=x|EMAIL_PORT=26",
			want: "EMAIL_HOST=resource-out|EMAIL_HOST_USER=withheld|EMAIL_HOST_PASSWORD=withheld|EMAIL_PORT=1025"},
		{text: plain, env: "SMTP_ADDRESS=p.example:26|SMTP_USER_NAME=a|DSN=ses+smtp://k:s@default",
			want: "SMTP_ADDRESS=mail.invalid:25|SMTP_USER_NAME=withheld|DSN=smtp://mail.invalid:25"},
		{text: plain, env: "mail__options__host=p.example|mail__options__auth__pass=x",
			want: "mail__options__host=mail.invalid|mail__options__auth__pass=withheld"},
		{text: service(`environment: ["MAIL_HOST=p.example"]`), want: "MAIL_HOST=mail.invalid"},
		{text: plain, env: "MAIL_FROM_ADDRESS=a@b.example|ADMIN_EMAIL_ADDRESS=a@b.example|DB_PASSWORD=x|SMTP_PORT=25"},
		{text: plain, env: "MAIL_HOST=postfix|MAIL_PASSWORD=x"},
		{to: Mail{Inside: true}, text: plain, env: "MAIL_HOST=postfix", want: "MAIL_HOST=mail.invalid"},
		{to: Mail{OnlyToMailbox: true}, text: plain, env: "MAIL_HOST=p.example"},
		{to: Mail{Inside: true, Mailboxes: variables("OUT_URL=smtp://10.0.0.7:1025")}, text: withMailbox,
			env: "MAIL_HOST=@shared:RELAY", want: "OUT_URL=smtp://10.0.0.7:1025|MAIL_HOST=10.0.0.7"},
	} {
		if got := c.to.Redirect(c.text, variables(c.env)); !maps.Equal(got, variables(c.want)) {
			t.Errorf("%s becomes %v, want %s", c.env, got, c.want)
		}
	}
	keys := WithholdKeys(variables("SENDGRID_API_KEY=a|MAILGUN_SECRET=b|MAILGUN_DOMAIN=c|LICENSES_KEY=d|EMAIL_API_KEY=e"))
	if got := strings.Join(Withheld(keys), " "); got != "EMAIL_API_KEY MAILGUN_SECRET SENDGRID_API_KEY" {
		t.Errorf("these keys are withheld: %s", got)
	}
}

// FuzzSettings checks that no other variable hides a database or a mail provider.
func FuzzSettings(f *testing.F) {
	f.Add("DB_HOST", "host=[::1] dbname=a")
	f.Add("MAIL_SERVER", "localhost")
	f.Fuzz(func(t *testing.T, name, value string) {
		env := map[string]string{name: value}
		maps.Copy(env, variables("STORE=postgres://db.example/app|MAIL_HOST=p.example"))
		clone, err := cloneWith(service("resources: [main]"), env)
		if err != nil {
			return
		}
		if got := Settings(clone.Routes()); !strings.Contains(got, "STORE") {
			t.Errorf("the routes are %q", got)
		}
		if got := (Mail{}).Redirect(withMailbox, env); got["MAIL_HOST"] != "resource-out" {
			t.Errorf("the mail settings become %v", got)
		}
	})
}
