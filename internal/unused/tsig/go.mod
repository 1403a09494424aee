module github.com/bodgit/tsig

go 1.27.0

require github.com/miekg/dns v1.1.73
