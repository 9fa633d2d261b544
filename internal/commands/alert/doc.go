// Package alert is the alert agent, which runs the administrator's hooks after a promotion.
package alert
