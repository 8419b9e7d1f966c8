# Answers one HTTP request on standard input with that request. It also has a service worker that
# passes everything through, and a WebSocket that echoes one message of four letters.
cr=$(printf '\r')
request='' length=0 key=''
while IFS= read -r line && [ "$line" != "$cr" ]; do
    line=${line%"$cr"}
    request="$request$line
"
    case $line in
        [Cc]ontent-[Ll]ength:*) length=${line#* } ;;
        [Ss]ec-[Ww]eb[Ss]ocket-[Kk]ey:*) key=${line#* } ;;
    esac
done

if [ -n "$key" ]; then
    # RFC 6455, sections 4.2.2 and 5.2.
    accept=$(printf %s "${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11" | sha1sum | cut -c -40 | xxd -r -p | base64)
    printf 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n'
    printf 'Sec-WebSocket-Accept: %s\r\n\r\n' "$accept"
    frame=$(dd bs=1 count=10 2>/dev/null | xxd -p)
    printf '8104%08x' $((0x${frame:4:8} ^ 0x${frame:12:8})) | xxd -r -p
    exit
fi

type=text/plain body=$request$(dd bs=1 count="$length" 2>/dev/null)
case $request in
    'GET /worker.js '*) type=text/javascript body='onfetch = (it) => it.respondWith(fetch(it.request))' ;;
esac
printf 'HTTP/1.1 200 OK\r\nConnection: close\r\nAccess-Control-Allow-Origin: *\r\n'
printf 'Content-Type: %s\r\nContent-Length: %s\r\n\r\n%s' "$type" "${#body}" "$body"
