package main

import (
	"fmt"
	"net/smtp"
	"os"
)

// tellOwner mails the owner of the shop about an order. Until you set MAIL_URL, the mail goes to a mailbox in the rack.
func tellOwner(order, item string) error {
	owner, host := os.Getenv("OWNER"), os.Getenv("MAIL_HOST")
	var login smtp.Auth
	if user := os.Getenv("MAIL_USER"); user != "" {
		login = smtp.PlainAuth("", user, os.Getenv("MAIL_PASS"), host)
	}
	text := fmt.Appendf(nil, "From: %s\nTo: %[1]s\nSubject: Order %s\nContent-Type: text/plain; charset=utf-8\n\n%s\n",
		owner, order, item)
	return smtp.SendMail(host+":"+os.Getenv("MAIL_PORT"), login, owner, []string{owner}, text)
}
