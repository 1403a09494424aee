package detect

// Java and .NET read their settings from files, and let a variable win over each key.

// flatten adds the texts below a setting to a map, by their paths.
func (s *setting) flatten(into map[string]string) {
	if s != nil && s.path != "" && len(s.entries) == 0 {
		into[s.path] = s.scalar
	}
	for _, e := range s.all() {
		e.flatten(into)
	}
}

// signsTokens reports whether a key has the secret with which the app signs its own tokens.
func (l *detector) signsTokens(key, value string) bool {
	const (
		secret = `(?i)(?:jwt|token)[\w.-]*(?:secret|key)$|^(?:app|appsettings|auth\w*|security)\.(?:secret(?:-?key)?|token)$`
		other  = `(?i)public|private|client|api-?key|header|oauth|rsa|encrypt|verify|jhipster|\[`
		signs  = `SigningCredentials|\.signWith\(|Algorithm\.HMAC|MACSigner|ImmutableSecret`
	)
	return matches(secret, key) && !matches(other, key) && !matches(`^(?:\$\{|classpath:|file:|-----)`, value) &&
		l.inSource(signs) != ""
}

// fillKeys replaces the secrets that every reader of the source knows, and the addresses of MongoDB on localhost.
func (l *detector) fillKeys(settings map[string]string, variable func(key string) string) {
	for _, key := range sorted(settings) {
		switch value := settings[key]; {
		case l.signsTokens(key, value):
			l.generate(variable(key), signingLength, key+" in the settings")
		case l.resource("mongodb") != nil && matches(`^mongodb://(?:\S*@)?(?:`+local+`|\w+:\d)`, value):
			l.set(variable(key), l.mongoURL(), key+" in the settings")
		}
	}
}

// signingLength is enough for HS512, also if the app takes the secret for Base64.
const signingLength = 128
