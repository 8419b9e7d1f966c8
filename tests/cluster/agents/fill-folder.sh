# Gives the node `ben` the data that needs files or a shell; `check-folder.sh` reads that data.
covey secret set API_TOKEN <<<0123456789
mkdir notes
echo milk >notes/todo.txt
seq 5000 >notes/numbers.txt
covey start notes --on ben --keep-data --data-from notes -- sh -c 'echo opened; exec sleep 900'
covey stop notes
covey run --on ben -- echo printed
covey schedule add rent @yearly -- true
covey model key add ann --per-day 200000
