// Package config reads the resource's parameters, and determines the user that the agent acts as.
package config
