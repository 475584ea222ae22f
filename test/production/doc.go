// Package production tests the binary with default settings on the production profile; see harness.Profile.
package production
