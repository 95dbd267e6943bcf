"""Parts of bench/comparison/side_by_side: two daemons, the same load, one table."""
