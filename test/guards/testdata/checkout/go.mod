module pgsqlms

go 1.25.0
