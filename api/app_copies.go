package api

// MailPolicy says whether a clone may send mail. It is "" for other apps, and for clones from before version 0.5, whose
// mail ports stay open.
type MailPolicy string

// The mail policies.
const (
	MailBlocked MailPolicy = "blocked"
	MailAllowed MailPolicy = "allowed"
)

// BlocksMail reports whether the app's processes cannot connect to mail ports outside the rack.
func (a *App) BlocksMail() bool { return a.Mail == MailBlocked || a.Preview != nil || a.Trial }

// TestVariable is the variable of a one-off that marks it as a test. Its value is a TestMode.
const TestVariable = "SLIPWAY_TEST"

// TestMode says how much of its app's data a test may use. No test can send mail.
type TestMode string

// The modes of tests.
const (
	TestIsolated TestMode = "true"   // none: it is refused if its settings lead there
	TestShared   TestMode = "shared" // whatever its settings lead to, but no volumes
	TestLive     TestMode = "live"   // all of it
)
