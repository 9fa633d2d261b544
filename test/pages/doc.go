// Package pages tries the pages that tell a person what to type: manual setup, operations, recovery and others. What is
// run is the page's own text, so that the two cannot drift apart.
//
// An HTML comment in front of a fenced block says where the block is run, and comments after it what has to come of
// it. Nobody who reads the page sees them:
//
//	<!-- on n1 n2 -->                  the block is run there as root, on one after the other, by sh -e
//	<!-- on n1, exit 1 -->             and ends with this code
//	<!-- on n1, asking -->             and changes nothing: it is asked again until it ends and shows as it should,
//	                                   or the bound is over
//	<!-- on n1, typing secret\n -->    and is given this as its standard input
//	<!-- on n1 n2, together -->        on all of them at the same time; this comes before the other options
//	<!-- on n1, answering "Password:" secret, "yes or no:" yes -->
//	                                   on a terminal, where each line is typed when its prompt has appeared
//	<!-- on n1, adding to /a/file -->  the block is not run, but added to the end of this file
//	<!-- shows some text -->           the last block's output had this in it
//	<!-- until ready; primary n2 -->   what is waited for: see states in reader.go
//	<!-- fault cut n1 -->              what befalls the cluster: see faults in reader.go
//	<!-- same n1 page.md Heading -->   the first block under that heading of another page is run there
//	<!-- copy n1 /some/file n2 n3 -->  stands for scp, where the lab has no sshd
//
// On hosts that boot systemd (hosts.go) a block is typed as it stands, but for the version in a package's name. The
// other nodes have stand-ins for systemd and the fence device (lab_test.go).
//
// A reader's shell lacks -e, so no test shows a missing && before a harmful command.
//
// A block without a comment is not run. "make check" reads the pages, and looks where their links lead.
package pages
