// Package peers fetches images and other content that this server lacks from the other servers of the rack.
package peers
