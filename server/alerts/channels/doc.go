// Package channels sends a message to a chat, a pager, a webhook or a mail server. Parse reads the URL of a channel,
// formats.go writes a message as each kind wants it, and a Sender delivers it.
//
// Apps write a part of each message, such as the last line of a log. So each format keeps text as text: nothing in it
// becomes a mention, a link with another text, or a header. URLs are secrets, so errors name only their host.
package channels
