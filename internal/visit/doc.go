// Package visit loads a page of an app with its scripts, styles and pictures, and says what a visitor would find
// broken. A health check does not see that: an app without its tables or its styles still accepts connections.
//
// It follows no link and runs no script, so it asks for nothing that opening the page would not. It connects only to
// the host of the page.
package visit
