package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// pythonModules are modules that apps often import. A colon and the package follow if that has another name than the
// module with hyphens. Other names are not guessed: anybody can publish a package under one.
const pythonModules = `flask flask_sqlalchemy flask_login flask_wtf flask_migrate flask_cors flask_mail flask_bcrypt
flask_restful flask_jwt_extended flask_marshmallow flask_socketio flask_session flask_mysqldb flask_pymongo flask_admin
flask_bootstrap flask_ckeditor wtforms fastapi sqlalchemy sqlmodel pydantic_settings streamlit gradio requests httpx
passlib bcrypt pymysql pymongo redis celery stripe openai markdown numpy pandas matplotlib plotly nltk joblib qrcode
reportlab openpyxl xhtml2pdf razorpay cloudinary boto3 pytz dj_database_url django_heroku whitenoise
psycopg2:psycopg2-binary PIL:pillow sklearn:scikit-learn bs4:beautifulsoup4 yaml:pyyaml jwt:pyjwt jose:python-jose
cv2:opencv-python-headless dotenv:python-dotenv decouple:python-decouple environ:django-environ
rest_framework:djangorestframework rest_framework_simplejwt:djangorestframework-simplejwt corsheaders:django-cors-headers
django_filters:django-filter widget_tweaks:django-widget-tweaks crispy_forms:django-crispy-forms crispy_bootstrap4
crispy_bootstrap5 allauth:django-allauth ckeditor:django-ckeditor taggit:django-taggit django_countries
django_extensions import_export:django-import-export`

// unlisted returns the packages that the source imports, and that its list lacks.
func (p *python) unlisted() (names []string) {
	imported := map[string]bool{}
	for name, text := range p.sources(".py") {
		if !inProduction(name) {
			continue
		}
		for _, module := range findAll(`(?m)^(?:from|import) (\w+)`, text) {
			imported[module] = true
		}
		for _, module := range findAll(`["'](\w+)`, find(`(?m)^INSTALLED_APPS = [\[(]([^\])]*)`, text)) {
			imported[module] = true
		}
		imported["PIL"] = imported["PIL"] || strings.Contains(text, "models.ImageField(")
	}
	listed := strings.Join(sorted(p.list.packages), " ")
	for entry := range strings.FieldsSeq(pythonModules) {
		module, name, _ := strings.Cut(entry, ":")
		stem := strings.ToLower(strings.ReplaceAll(module, "_", "-"))
		name = cmp.Or(name, stem)
		own := slices.ContainsFunc(p.names, func(file string) bool {
			return path.Base(file) == module+".py" || path.Base(path.Dir(file)) == module
		})
		// Another package may have the module: Bootstrap-Flask has that of Flask-Bootstrap.
		if imported[module] && !own && !strings.Contains(listed, stem[strings.LastIndex(stem, "-")+1:]) &&
			!strings.Contains(listed, strings.TrimSuffix(name, "-headless")) {
			names = append(names, name)
		}
	}
	return names
}

// completeList adds the packages that a requirements.txt lacks. Without any list it finds all, as far as it can.
func (p *python) completeList() {
	if p.own != nil || p.list.file != "" && path.Ext(p.list.file) != ".txt" { // a tool keeps that list complete
		return
	}
	if p.manage != "" && p.list.file == "" {
		version := find(`using Django (\d+\.\d+)`, p.read(p.which(path.Join(path.Dir(p.manage), "*/settings.py"))))
		p.extra = append(p.extra, "django"+when(version != "", "~="+version+".0"))
	}
	for _, line := range p.loosely("src/pyproject.toml").texts("project", "dependencies") {
		name := strings.ReplaceAll(strings.ToLower(find(`^([\w.-]+)[^;]*$`, line)), "_", "-")
		if name != "" && !p.list.has(name) {
			p.extra = append(p.extra, commandLine([]string{line}))
			p.list.add(line)
		}
	}
	p.extra = append(p.extra, p.unlisted()...)
	if p.list.has("pymysql") && !p.list.has("cryptography") { // for the passwords of MySQL 8
		p.extra = append(p.extra, "cryptography")
	}
	for _, name := range p.extra {
		p.list.add(name)
	}
	if p.list.file == "" && len(p.extra) > 0 {
		p.check("the app has no list of its packages, so it gets %s: write one with pip freeze > requirements.txt",
			strings.Join(p.extra, ", "))
	}
}
