// Runs one command on simulated hosts, and prints what it has cost as JSON: node simulate.cjs TASK NODES ROUND_TRIP_MS
import { simulate, type Task } from './simulation';

const [task, nodes, roundTripMs] = process.argv.slice(2);
void simulate(task as Task, Number(nodes), Number(roundTripMs)).then(cost => {
  console.log(JSON.stringify(cost));
});
