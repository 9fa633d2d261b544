package httpserver

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/text/secret"
)

// Handler answers requests about this node.
type Handler struct {
	Version  string
	Sources  Sources
	Resource string // for a request that names none; empty for the default of Sources
	Now      func() time.Time
}

const (
	// maxTarget limits the length of the request target.
	maxTarget = 1024
)

var methods = []string{http.MethodGet, http.MethodHead, http.MethodOptions}

func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	path := "/" + strings.Trim(r.URL.Path, "/")
	switch {
	case len(r.RequestURI) > maxTarget:
		refuse(w, http.StatusRequestURITooLong, "expected a path such as /primary")
	case !slices.Contains(methods, r.Method):
		w.Header().Set("Allow", strings.Join(methods, ", "))
		refuse(w, http.StatusMethodNotAllowed, "expected GET, HEAD or OPTIONS")
	case r.URL.Path == "*": // it names no role, and a load balancer must not take every node for the primary
		refuse(w, http.StatusServiceUnavailable, "expected a path such as /primary")
	case path == "/metrics":
		h.metrics(w, r)
	case path == "/patroni":
		h.check(w, r, path, func(l Snapshot, q conditions) bool { return q.metBy(l) })
	default:
		check, found := checks[path]
		if !found {
			refuse(w, http.StatusNotFound, "expected a path such as /primary, /replica, /health or /metrics")
			return
		}
		h.check(w, r, path, check)
	}
}

func refuse(w http.ResponseWriter, code int, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(code)
	_, _ = w.Write([]byte(text + "\n")) // a client that has left needs no answer
}

// sourceFor returns the source of the resource that a request is about, and the request's parameters. Without a source,
// it has refused the request.
func (h *Handler) sourceFor(w http.ResponseWriter, r *http.Request) (Source, url.Values) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	named := values["resource"]
	switch {
	case err != nil:
		refuse(w, http.StatusBadRequest, "the part behind the question mark cannot be read")
		return nil, nil
	case len(named) > 1 || slices.Contains(named, ""):
		refuse(w, http.StatusBadRequest, "resource: expected one name")
		return nil, nil
	}
	source, err := h.Sources(r.Context(), cmp.Or(values.Get("resource"), h.Resource))
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return nil, nil
	}
	return source, values
}

func (h *Handler) check(w http.ResponseWriter, r *http.Request, path string, is check) {
	source, values := h.sourceFor(w, r)
	if source == nil {
		return
	}
	q, err := parseConditions(path, values)
	if errors.Is(err, errNotEvaluated) {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	if err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	look, err := source.Snapshot(r.Context())
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	look = look.At(h.Now())
	code := http.StatusServiceUnavailable
	if is(look, q) {
		code = http.StatusOK
	}
	if r.Method != http.MethodGet || withoutBody[path] {
		w.WriteHeader(code)
		return
	}
	text, err := json.Marshal(look.document(h.Version))
	if err != nil {
		refuse(w, http.StatusInternalServerError, "no answer")
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(secret.HideJSON(text)) // a standby's name may contain a password
}

// withoutBody are the paths that answer with a status code only.
var withoutBody = map[string]bool{"/liveness": true, "/readiness": true}

func (h *Handler) metrics(w http.ResponseWriter, r *http.Request) {
	source, _ := h.sourceFor(w, r)
	if source == nil {
		return
	}
	text, err := source.Metrics(r.Context())
	if err != nil {
		refuse(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
	if r.Method == http.MethodGet {
		w.Header().Set("Content-Length", strconv.Itoa(len(text))) // not in chunks, which a script cannot read
		_, _ = io.WriteString(w, text)
	}
}
