package restcatalog

import (
	"net/http"
	"strings"
)

// checkContentType refuses the types that an HTML form can post, which browsers send without a CORS preflight.
func checkContentType(r *http.Request) error {
	for _, value := range r.Header.Values("Content-Type") {
		mediaType, _, _ := strings.Cut(value, ";")
		switch strings.ToLower(strings.TrimSpace(mediaType)) {
		case "application/x-www-form-urlencoded", "multipart/form-data", "text/plain":
			return problem{
				http.StatusUnsupportedMediaType, "BadRequestException",
				"send commits with Content-Type: application/json",
			}
		}
	}
	return nil
}
