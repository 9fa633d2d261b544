package workload

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Verdict is what has become of the work.
type Verdict struct {
	Prepared int      // transactions whose PREPARE was acknowledged
	Lost     []int64  // those of them that are neither prepared nor committed
	Reports  int      // that were made on a standby
	Wrong    []string // what no failover excuses, not even an asynchronous one
}

// balancesSQL gives four sums. Each transaction of pgbench adds the same amount to all of them.
const balancesSQL = `select unnest(array[(select sum(abalance) from pgbench_accounts),
	(select sum(tbalance) from pgbench_tellers),
	(select sum(bbalance) from pgbench_branches), (select coalesce(sum(delta), 0) from pgbench_history)])`

func agree(sums []string) bool { return len(sums) == 4 && len(slices.Compact(slices.Clone(sums))) == 1 }

func disagreement(sums []string) string {
	return "has balances of accounts, tellers, branches and history that differ: " + strings.Join(sums, ", ")
}

// Check holds the database of a stopped workload against what the clients were told. The first node is the primary.
func (w *Workload) Check(ctx context.Context, nodes ...string) (Verdict, error) {
	var failure error
	rows := func(node, sql string) []string {
		out, err := w.lab.SQL(ctx, node, sql)
		if err != nil {
			failure = err
		}
		return strings.Fields(out)
	}
	primary := nodes[0]
	v := Verdict{Prepared: len(w.prepared), Reports: w.reports, Wrong: slices.Clone(w.wrong)}
	for _, node := range nodes {
		if sums := rows(node, balancesSQL); !agree(sums) {
			v.Wrong = append(v.Wrong, node+" "+disagreement(sums))
		}
	}
	// In this order, so that a commit between the two is not missed.
	v.Lost = missing(w.prepared,
		append(rows(primary, "select gid from pg_prepared_xacts"), rows(primary, "select id from lab_prepared")...))
	if parts := rows(primary,
		fmt.Sprintf("select id from lab_long group by id having count(*) <> %d", subtransactions)); len(parts) > 0 {
		v.Wrong = append(v.Wrong, fmt.Sprintf("the long transactions %v are committed in part", parts))
	}
	if gone := missing(w.unlogged, rows(primary, "select id from lab_unlogged")); !onlyEmptied(w.unlogged, gone) {
		v.Wrong = append(v.Wrong,
			fmt.Sprintf("the unlogged table has old rows, and lacks the later ones up to %d", gone[len(gone)-1]))
	}
	return v, failure
}

// missing returns the acknowledged ids that were not found.
func missing(acknowledged []int64, found []string) []int64 {
	return slices.DeleteFunc(slices.Clone(acknowledged), func(id int64) bool {
		return slices.Contains(found, strconv.FormatInt(id, 10))
	})
}

// onlyEmptied says that what is gone is all that was written up to some moment. An unlogged table may be emptied; it
// must never come back as it once was.
func onlyEmptied(acknowledged, gone []int64) bool {
	return slices.Equal(gone, acknowledged[:len(gone)])
}
