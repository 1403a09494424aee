package api

// VisitorUser is the user name that goes with a VisitorPassword.
const VisitorUser = "visitor"

// VisitorPassword is the password that the rack generates for an app with a copy of real data. Routers ask for it while
// visitors cannot sign in at the console.
type VisitorPassword struct {
	// Hash is its bcrypt hash, which the routers get.
	Hash string `json:"hash,omitzero" since:"16"`
	// Sealed is the password, encrypted with the rack's keyring.
	Sealed []byte `json:"sealed,omitzero" since:"16"`
}

// VisitorLogin is what a visitor enters to open an app that has a VisitorPassword.
type VisitorLogin struct {
	User     string `json:"user"`
	Password string `json:"password"`
}
