/**
 * The deterministic simulation of a cluster or a node. {@link nokv.simulation.Simulate} is its command, and
 * {@link nokv.simulation.HistoryOfCluster} explains one run.
 */
package nokv.simulation;
