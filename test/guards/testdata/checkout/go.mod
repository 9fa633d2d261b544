module pgsqlms

go 1.27.0
