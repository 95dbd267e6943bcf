greeting: hello
drain-seconds: 2
