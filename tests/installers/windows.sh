#!/bin/bash
# The installer for Windows and `covey autostart`, under Wine.
source "$(dirname "$0")/assertions.sh"
ip link set lo up

drive=${WINEPREFIX:?}/drive_c
local_data=$drive/users/$(id -un)/AppData/Local
programs="$drive/My Programs/Covey"
run_key='HKCU\Software\Microsoft\Windows\CurrentVersion\Run'
uninstall_key='HKCU\Software\Microsoft\Windows\CurrentVersion\Uninstall\Covey'
# Longer than a string of NSIS, with a variable, and with an entry that begins like that of Covey.
path="%USERPROFILE%\\bin;C:\\My Programs\\Covey2$(printf ';C:\\tools\\%s' {1..200})"

covey() { wine "$programs/covey.exe" "$@"; }
setup() { wine "covey-$1-windows-x86_64-setup.exe" /S "${@:2}"; }
value() { wine reg query "$1" /v "$2" | tr -d '\r' | sed -n 's/.*REG_[A-Z_]* *//p'; }
set_path() { wine reg add 'HKCU\Environment' /f /v Path /t REG_EXPAND_SZ /d "$1" >/dev/null; }
has_path() { [ "$(value 'HKCU\Environment' Path)" = "$1" ]; }
was_called() { prints "$1" tr -s ' ' <"$drive/calls.txt"; }
uninstall() {
  # The uninstaller continues in a copy of itself, and removes its key last.
  wine "$programs/uninstall-covey.exe" /S
  eventually exits 1 wine reg query "$uninstall_key"
  test ! -e "$programs"
  exits 1 wine reg query "$run_key" /v covey
  exits 1 wine reg query "$run_key" /v org.covey.desktop
}

rm -rf "$programs" "$local_data"/{Programs/,}Covey "$drive/calls.txt"
cp --remove-destination windows/netsh.exe "$drive/windows/system32"
WINEDLLOVERRIDES+=";netsh.exe=n"
wineserver --persistent
set_path "$path"

step "the installer adds the command line, the rule and the start at login"
setup 1 /HEADLESS '/D=C:\My' 'Programs\Covey'
has_path "$path;C:\\My Programs\\Covey"
was_called 'add rule name=Covey dir=in action=allow profile=private program="C:\My Programs\Covey\covey.exe"'
covey autostart status
for title in "crate windows-sys " WebView2Loader.dll "runtime of MinGW-w64"; do
  grep -q "^$title" "$programs/THIRD-PARTY-NOTICES.txt"
done
id=$(node_id covey)

step "an upgrade on a full disk leaves the present version running"
endpoint=$(cat "$local_data/Covey/default/control.json")
mkdir "$programs/covey-staged"
mount -t tmpfs -o size=1m full "$programs/covey-staged"
exits 2 setup 2
test ! -e "$programs/covey-staged/covey.exe"
umount --lazy "$programs/covey-staged"
[ "$(value "$uninstall_key" DisplayVersion)" = 1 ]
[ "$(cat "$local_data/Covey/default/control.json")" = "$endpoint" ]
covey autostart status

step "an upgrade restarts the same node, and keeps the choices"
setup 2
[ "$(value "$uninstall_key" DisplayVersion)" = 2 ]
[ "$(node_id covey)" = "$id" ]
[ "$(cat "$local_data/Covey/default/control.json")" != "$endpoint" ]
has_path "$path;C:\\My Programs\\Covey"
test ! -e "$programs/covey-desktop.exe"
test ! -e "$programs/covey-staged"

step "the node starts at login"
covey node stop
exits 5 covey autostart status
wine wineboot
eventually covey autostart status

step "without the start at login, an upgrade starts only a node that ran"
wine reg delete "$run_key" /f /v covey >/dev/null
setup 2
[ "$(node_id covey)" = "$id" ]
prints "not installed" covey autostart status
covey node stop
setup 2
exits 3 covey status
covey autostart install

step "the service is removed and installed again"
covey autostart uninstall
exits 3 covey status
prints "not installed" covey autostart status
covey autostart install

step "the uninstaller stops the node, and leaves only the data"
set_path "$path;C:\\My Programs\\Covey;C:\\later"
uninstall
has_path "$path;C:\\later"
was_called 'delete rule name=Covey dir=in program="C:\My Programs\Covey\covey-desktop.exe"'
exits 3 wine windows/covey.exe status

step "by default, the app starts instead of the service; the data is found again"
programs=$local_data/Programs/Covey
wine reg delete 'HKCU\Environment' /f /v Path >/dev/null
setup 2
has_path "$(value "$uninstall_key" InstallLocation)"
prints 'covey-desktop.exe" --hidden' value "$run_key" org.covey.desktop
eventually grep '^"[^"]*covey-desktop.exe"' "$drive/calls.txt"
prints "not installed" covey autostart status
covey autostart install
[ "$(node_id covey)" = "$id" ]
uninstall
exits 1 wine reg query 'HKCU\Environment' /v Path
