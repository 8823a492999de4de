#!/usr/bin/env bash
# The page of mtps serve. With the argument `browser`, a headless browser uses it: the form has the
# inputs of the model, filled-in values are scored, and invalid values are reported.
. "${TOP:?}/tests/e2e/lib.sh"
need_server

small_data
"$MTPS" train -c small.yaml >/dev/null 2>&1
"$MTPS" export --ckpt runs/small -o bundles --version 7 >/dev/null 2>&1
"$MTPS" serve --port 0 --json --bundle bundles --bundle second=bundles >serve.out 2>serve.err </dev/null &
children+=($!)
until_true grep -q '"url"' serve.out
url=$(json url <serve.out)
curl -s "$url/" >served.html
check "the page of the program is that of the tree" cmp served.html "$TOP/serve/http/page.html"

[ "${1:-}" = browser ] || finish
. "$TOP/tests/lib/browser.sh"
look() { # ADDRESS WIDTH: the page as the browser left it, in page.dom
    browse "$1" --window-size="$2,900" --virtual-time-budget=10000
    cp "$out" page.dom
    cp "$err" page.err
}
text() { # of the element with this id, without tags
    tr '\n' ' ' <page.dom | grep -oE "<[a-z]+[^>]* id=\"$1\"[^>]*>.*" | sed -E "s/^<([a-z]+)[^>]*>//; s/<\/(p|pre|table|span)>.*//" |
        sed -E 's/<[^>]*>/ /g; s/  +/ /g; s/^ //; s/ $//'
}

# ---- what is filled in is scored
look "$url/#small?user=u159&item=i1&tags=t1,t2&price=0.75&day=11" 1200
for name in user item tags day price; do
    check "there is a field for $name" grep -q "id=\"in-$name\"" page.dom
done
check "both models can be chosen" bash -c 'grep -q "<option>second</option>" page.dom && grep -q "<option>small</option>" page.dom'
want=$(curl -s -H 'Content-Type: application/json' "$url/v1/models/small:predict" \
    -d '{"instances":[{"user":"u159","item":"i1","tags":["t1","t2"],"price":0.75,"day":11}]}' |
    sed -E 's/.*\[\{(.*)\}\].*/\1/' | tr ',' '\n' | sed -E 's/"([a-z]+)":(.*)/\1 \2/' | awk '{ printf "%s %.4f ", $1, $2 }')
same "the scores are those of the server" "$want" "$(text scores | tr ' ' '\n' | awk 'NR % 2 { name = $1 } !(NR % 2) { printf "%s %.4f ", name, $1 }')"
check "with the version and the time" bash -c '[[ $1 =~ ^version\ 7,\ [0-9.]+\ ms ]]' _ "$(text took)"
check "and the command that asks for them" bash -c '[[ $1 == *"$2/v1/models/small:predict"*"\"tags\":[\"t1\",\"t2\"],\"day\":11,\"price\":0.75"* ]]' _ "$(text command | sed 's/&quot;/"/g')" "$url"
check "nothing is wrong" test -z "$(text error)"
check "no script fails" bash -c '! grep -qiE "uncaught|refused to|violates" page.err'
look "$url/#second" 1200
same "another model is chosen" 1 "$(text command | grep -c "/v1/models/second:predict")"
look "$url/#small?price=cheap&user=%3Cb%3Ebold" 1200
check "what does not fit is said" bash -c '[[ $1 == "row 0: price: not a number"* ]]' _ "$(text error)"
check "and nothing is scored" test -z "$(text scores)"
check "texts are texts" bash -c '! grep -q "<b>bold" page.dom && grep -q "&lt;b&gt;bold" page.dom' 

# ---- under a path of a proxy
if have python3; then
    cat >proxy.py <<'PY'
import http.server, sys, urllib.error, urllib.request

class Proxy(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if not self.path.startswith("/rec/"):
            return self.send_error(404)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        request = urllib.request.Request(sys.argv[1] + self.path[4:], body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request) as answer:
            text = answer.read()
            self.send_response(answer.status)
            for name in ("Content-Type", "Content-Security-Policy", "Mtps-Model-Version"):
                if answer.headers[name]:
                    self.send_header(name, answer.headers[name])
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_GET

server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
print(server.server_port, flush=True)
server.serve_forever()
PY
    python3 proxy.py "$url" >proxy.port 2>/dev/null &
    children+=($!)
    until_true test -s proxy.port
    prefix=http://127.0.0.1:$(cat proxy.port)/rec/
    look "$prefix#small?user=u159&item=i1&tags=t1,t2&price=0.75&day=11" 1200
    same "under a path of a proxy it scores as well" "$want" "$(text scores | tr ' ' '\n' | awk 'NR % 2 { name = $1 } !(NR % 2) { printf "%s %.4f ", name, $1 }')"
    check "and its command has that path" bash -c '[[ $1 == *"$2v1/models/small:predict"* ]]' _ "$(text command)" "$prefix"
    check "(nothing is wrong)" test -z "$(text error)"
fi

# ---- with a token: a script types a wrong one, and then the right one
echo the-token-of-this-test >tokens
in_background "$MTPS" serve --port 0 --json --bundle bundles --token-file tokens
until_true grep -q '"url"' "$out"
guarded=$(json url <"$out")
look "$guarded/" 1200
check "the page asks for a token" grep -q '<form id="login">' page.dom
type_token() { # TOKEN: in a copy of the page, whose requests go to the server
    cat served.html - >typed.html <<HTML
<base href="$guarded/">
<script>
const realFetch = fetch;
window.fetch = (path, init) => realFetch(path.slice(base.length), init);
setTimeout(() => { at("token").value = "$1"; at("login").requestSubmit(); }, 500);
</script>
HTML
    browse "file://$work/typed.html" --disable-web-security --virtual-time-budget=10000
    sed '/<script>/,$d' "$out" >page.dom
}
type_token another-token
same "a wrong token is reported" "The token is not valid." "$(text error)"
type_token "$(cat tokens)"
check "the right one gives scores" grep -q 'class="score"' page.dom
same "and is shown nowhere" 0 "$(grep -cFf tokens page.dom)"

# ---- how it looks, wide and narrow: the page alone, with the server's answers put in
{
    echo '<script>'
    printf 'const answers = {"v2/repository/index": %s, "v2/models/second": %s, "v1/models/second:predict": %s};\n' \
        "$(curl -s "$url/v2/repository/index")" "$(curl -s "$url/v2/models/second")" '{"predictions":[{"click":0.5,"like":0,"finish":1}]}'
    cat <<'JS'
window.fetch = async (path) => ({ ok: true, headers: new Headers({ "Mtps-Model-Version": "7" }), json: async () => answers[path.slice(base.length)] });
JS
    echo '</script>'
} >stub.html
{
    sed '/<script>/,$d' served.html
    cat stub.html
    sed -n '/<script>/,$p' served.html | sed '/<\/body>/d'
    printf '<script>\n%s\n</script></body></html>\n' "$(cat "$TOP/tests/e2e/serve/serve_page.js")"
} >page.html
for width in 1200 420; do
    look "file://$work/page.html#second" "$width"
    page_verdicts "$width"
done
finish
