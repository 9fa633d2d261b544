# For pages that are read as text, as those of a package are. A block in a list loses its indentation, since an indented
# "END" would not end its here-document, and the comments for the tests are gone (test/pages/doc.go).

!inside && /^ *<!-- (on|until|shows|fault|copy|same) / { next }
/^ *```/ {
	if (inside = !inside) indent = index($0, "`")
	print substr($0, indent)
	last = $0
	next
}
inside { print substr($0, indent); next }
$0 != "" || last != "" { print; last = $0 }
