// Package config reads the resource's parameters, and finds the user as whom the agent acts.
package config
