package compose

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// login is how services log in to a database, as marked texts.
type login struct{ user, password, rootPassword, database string }

// writeLogin moves the login out of the variables and the arguments of a database, and returns the other arguments.
func (c *converter) writeLogin(s types.ServiceConfig, d *database, arguments []string) ([]string, error) {
	var failed error
	// take removes variables and those with _FILE after their names, and returns the first value.
	take := func(names ...string) (found string) {
		for _, name := range names {
			text, file := d.env[name], c.vars.value(d.env[name+"_FILE"])
			delete(d.env, name)
			delete(d.env, name+"_FILE")
			i := slices.IndexFunc(s.Secrets, func(use types.ServiceSecretConfig) bool { return secretPath(use) == file })
			if i >= 0 {
				text = strings.TrimSuffix(c.secrets[s.Secrets[i].Source], "\n")
			} else if file != "" {
				failed = fmt.Errorf("its %s_FILE is no secret", name)
			}
			if found == "" && c.vars.value(text) != "" {
				found = text
			}
		}
		return found
	}
	var l login
	var err error
	switch {
	case d.isRedis():
		take("REDISCLI_AUTH")
		l, arguments, err = c.redisLogin(arguments)
	case d.isPostgres():
		l, err = postgresLogin(take, c.vars.value(d.env["POSTGRES_HOST_AUTH_METHOD"]) == "trust")
	default:
		l, err = mysqlLogin(take)
	}
	t := d.table.Table("login")
	for _, part := range [][2]string{
		{"user", l.user}, {"password", l.password}, {"rootPassword", l.rootPassword}, {"database", l.database},
	} {
		if part[1] != "" || part[0] == "password" {
			t.Text(part[0], c.vars.text(part[1], s.Name, part[0]))
		}
	}
	return arguments, cmp.Or(failed, err)
}

var errNoPassword = errors.New("it has no password, without which its image does not start")

func postgresLogin(take func(...string) string, trusts bool) (l login, err error) {
	l.user, l.password = cmp.Or(take("POSTGRES_USER"), "postgres"), take("POSTGRES_PASSWORD")
	l.database = cmp.Or(take("POSTGRES_DB"), l.user)
	if l.password == "" && !trusts {
		err = errNoPassword
	}
	return l, err
}

func mysqlLogin(takeNames func(...string) string) (l login, err error) {
	take := func(name string) string { return takeNames("MARIADB_"+name, "MYSQL_"+name) }
	l = login{user: take("USER"), password: take("PASSWORD"), database: take("DATABASE")}
	random, root := take("RANDOM_ROOT_PASSWORD") != "", take("ROOT_PASSWORD")
	open := take("ALLOW_EMPTY_PASSWORD")+take("ALLOW_EMPTY_ROOT_PASSWORD") != ""
	switch {
	case l.user != "" && l.password != "" && random:
	case l.user != "" && l.password != "" && root != "":
		l.rootPassword = root
	case l.user == "" && !random && (root != "" || open):
		l.user, l.password = "root", root
	case open || random:
		err = errors.New("its users are not one with a password, or root alone")
	default:
		err = errNoPassword
	}
	return l, err
}

// redisLogin takes the password out of the arguments.
func (c *converter) redisLogin(arguments []string) (l login, rest []string, err error) {
	if len(arguments) > 0 && !strings.HasPrefix(c.vars.value(arguments[0]), "-") {
		return l, nil, errors.New("its password may be in its file of settings")
	}
	i := slices.Index(arguments, "--requirepass")
	if i < 0 {
		return l, arguments, nil
	}
	end := min(i+2, len(arguments))
	l.password = strings.Join(arguments[i+1:end], "")
	return l, slices.Delete(arguments, i, end), nil
}
