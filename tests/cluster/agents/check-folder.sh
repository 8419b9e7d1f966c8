# Reads the data of `fill-folder.sh`.
covey secret ls | grep API_TOKEN
covey data get notes newest notes
grep milk notes/todo.txt
seq 5000 | cmp - notes/numbers.txt
covey logs notes | grep opened
covey job ls | grep printed
covey schedule ls | grep rent
covey model key ls | grep ann
