// Package first tests a newcomer's first command, make up, on machines that are not ready for it. The quick tests put
// stand-ins for the machine's programs into PATH. The long ones start real racks, beside a real dockerd.
package first
