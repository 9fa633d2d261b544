// Package failpoint lets a test kill the agent, or its node, at a named step of an action. Releases are built without
// the tag "failpoint" and contain none of this: Hit does nothing, and Names is empty.
package failpoint
