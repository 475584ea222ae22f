// Package replicated tests clusters whose machines run their own Redis servers, with default settings.
package replicated
