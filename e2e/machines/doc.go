// Package machines tests the commands that work over SSH, with the real ssh, sshd, sudo and dpkg on the hosts of
// e2e/hosts. These have no systemd and no repositories, so systemctl and apt-get are stand-ins.
// make long runs it.
package machines
