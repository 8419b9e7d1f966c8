# Installs Ollama, llama.cpp, two small models and the Python clients in the current folder.
set -eu
micromamba create -q -y -p "$PWD/llama" -c conda-forge 'llama.cpp=*=cpu*'
micromamba create -q -y -p "$PWD/ollama" -c conda-forge 'ollama=0.24.0=cpu*'
python3 -m venv venv
venv/bin/pip install --quiet huggingface_hub 'anthropic==2.25.*' mcp==2.4.0 ollama 'openai==3.76.*'

venv/bin/python - <<'PYTHON'
import json, pathlib, shutil
from huggingface_hub import snapshot_download

files = ["*.json", "model.safetensors", "*.txt"]
snapshot_download("HuggingFaceTB/SmolLM2-135M-Instruct", local_dir="smol", allow_patterns=files)
snapshot_download("sentence-transformers/all-MiniLM-L6-v2", local_dir="minilm", allow_patterns=files)

# Ollama converts this model only with the configuration of its pooling at the top.
shutil.rmtree("minilm/1_Pooling")
modules = pathlib.Path("minilm/modules.json")
modules.write_text(modules.read_text().replace('"1_Pooling"', '"."'))
config = pathlib.Path("minilm/config.json")
config.write_text(json.dumps({**json.loads(config.read_text()), "pooling_mode_mean_tokens": True}))
PYTHON

# The template of the model knows no tools. Both templates below are ChatML with tools.
cat > smol.Modelfile <<'TEMPLATE'
FROM ./smol
PARAMETER num_thread 1
PARAMETER stop <|im_end|>
TEMPLATE """{{- if .Tools }}<|im_start|>system
Tools: {{ range .Tools }}{{ . }} {{ end }}<|im_end|>
{{ end }}{{- range .Messages }}<|im_start|>{{ .Role }}
{{ .Content }}{{ if .ToolCalls }}{{ range .ToolCalls }}{"name": "{{ .Function.Name }}", "arguments": {{ .Function.Arguments }}}{{ end }}{{ end }}<|im_end|>
{{ end }}<|im_start|>assistant
"""
TEMPLATE
cat > tools.jinja <<'TEMPLATE'
{%- if tools %}{{ '<|im_start|>system\n<tools>\n' }}
{%- for tool in tools %}{{ tool | tojson }}{{ '\n' }}{% endfor %}
{{- '</tools>\nCall a tool as <tool_call>\n{"name": NAME, "arguments": OBJECT}\n</tool_call><|im_end|>\n' }}
{%- endif %}
{%- for message in messages %}
{{- '<|im_start|>' + message.role + '\n' + (message.content or '') }}
{%- for call in message.tool_calls or [] %}
{{- '<tool_call>\n{"name": "' + call.function.name + '", "arguments": ' }}
{{- call.function.arguments | tojson }}{{ '}\n</tool_call>' }}
{%- endfor %}
{{- '<|im_end|>\n' }}
{%- endfor %}
{%- if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif %}
TEMPLATE
printf 'FROM ./minilm\nPARAMETER num_thread 1\n' > minilm.Modelfile

port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
export HOME="$PWD" OLLAMA_HOST="127.0.0.1:$port" OLLAMA_MODELS="$PWD/store" OLLAMA_NO_CLOUD=1
ollama/bin/ollama serve > ollama.log 2>&1 &
server=$!
trap 'kill $server' EXIT
until ollama/bin/ollama list > /dev/null 2>&1; do
    kill -0 $server
    sleep 0.2
done
ollama/bin/ollama create smol -f smol.Modelfile -q q8_0
ollama/bin/ollama create minilm -f minilm.Modelfile
# The weights of an Ollama model are a GGUF file.
ln "$(ollama/bin/ollama show smol --modelfile | awk '/^FROM/ { print $2 }')" smol.gguf
rm -r smol minilm
