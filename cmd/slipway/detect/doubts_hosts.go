package detect

// The checks in this file look for apps that expect other host names than the one that a rack gives them.

// checkOldHome names a source that has the address of its authors' own deployment: it is the other choice beside
// localhost, or is called at another platform. A new deployment would send its users and their data there.
func (l *detector) checkOldHome() {
	const (
		near   = `["'\x60]http://(?:` + local + `)[^\s"'\x60]*["'\x60]`
		far    = `["'\x60](https://[\w.-]+)[\w/]*["'\x60]`
		hosted = `(?i:(?:base|api|server|backend|callback|redirect)_?ur[li]["']? *[:=]|(?:fetch|axios\.\w+|\bio)\()\s*` +
			`["'\x60](https?://[\w-]+\.(?:herokuapp\.com|onrender\.com|vercel\.app|fly\.dev|up\.railway\.app))`
		home = `\?\s*` + near + `\s*:\s*` + far + `|\?\s*` + far + `\s*:\s*` + near + `|` + hosted
	)
	if name := l.inSource(home); name != "" {
		l.doubt("%s has the fixed address %s: if that is another deployment of this app, change it", name,
			find(home, l.code(name)))
	}
}

// checkSiteAddress names the fixed address from which a generator makes the links that need a host.
func (l *detector) checkSiteAddress() {
	const address = `(?m)(?:(?:^|[{,])\s*(?:site|siteUrl)|^(?:  |\t)?url): *["'\x60]?(https?://[\w.-]+)`
	for _, name := range l.glob("astro.config.*", "docusaurus.config.*", "gatsby-config.*", "_config.yml") {
		if at := find(address, l.code(name)); at != "" {
			l.doubt("feeds, sitemaps and whole links lead to %s: if the site will have another domain, change it in %s",
				at, name)
		}
	}
}

// checkSubdomains names a source that sends each of its customers to a host below its own.
func (l *detector) checkSubdomains() {
	if name := l.inSource(`://[$#]?\{[\w.]*(?i:subdomain)\w*\}\.[$#]?\{`); name != "" {
		l.doubt(`%s makes addresses with subdomains, which reach the app only if web has a domain such as `+
			`"*.example.com" in slipway.yml`, name)
	}
}
