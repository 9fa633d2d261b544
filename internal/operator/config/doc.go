// Package config implements pgsqlms config, which shows and changes the settings of all nodes.
package config
