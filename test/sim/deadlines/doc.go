// Package deadlines tests what a single action does when its time runs out. The real agent runs on the simulator's
// models, in simulated time, and the test takes Pacemaker's place.
package deadlines
