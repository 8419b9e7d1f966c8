// Provides a Python program that tests run as an agent.

/** Greets, rejects the method `fail`, and crashes on the method `fall`. */
export const PROGRAM = `import json, os, sys
for line in sys.stdin:
    message = json.loads(line)
    method, params = message["method"], message.get("params") or {}
    if method == "shutdown":
        break
    if method == "fall":
        print("the ladder slipped", file=sys.stderr, flush=True)
        os._exit(3)
    if method == "fail":
        error = {"code": -32601, "message": "no such method"}
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "error": error}), flush=True)
    elif "id" in message:
        result = {"text": "Hello, " + params.get("name", "you")} if method == "greet" else {}
        print(json.dumps({"jsonrpc": "2.0", "id": message["id"], "result": result}), flush=True)
`;
