package manifest

// With superuser: false, the server of a Postgres belongs to adminRole, which has no password: the rack logs in from
// 127.0.0.1. The variable appUser then has the user of the app, which owns its database and no more.
const (
	adminRole = "slipway_admin"
	appUser   = "POSTGRES_APP_USER"
)

// appRole reads the option superuser.
func (l *loader) appRole(r *Resource) {
	if env := r.Service.Env; !l.flag(r, "superuser", true) {
		env[appUser], env["POSTGRES_USER"] = env["POSTGRES_USER"], adminRole
	}
}

// FirstSQL returns what a Postgres with some variables must run at its first start; "" for nothing.
func FirstSQL(env map[string]string) string {
	if env[appUser] == "" {
		return ""
	}
	return "\\set app `printf %s \"$" + appUser + "\"`\n\\set password `printf %s \"$POSTGRES_PASSWORD\"`\n" + `
SET log_statement TO none;
CREATE ROLE :"app" LOGIN CREATEDB PASSWORD :'password';
ALTER DATABASE :"DBNAME" OWNER TO :"app";
ALTER ROLE CURRENT_USER PASSWORD NULL;
`
}
