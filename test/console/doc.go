// Package console tests the web console in Chromium, and its API, against running brokers.
package console
