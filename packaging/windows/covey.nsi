; Installer for one user: only the rule of the firewall needs an administrator.
; Neither the installer nor the uninstaller touches the data in %LOCALAPPDATA%\Covey.
;
; `cargo xtask bundle windows` defines VERSION, PROGRAMS (a folder) and INSTALLER (the result).

Target amd64-unicode
!include FileFunc.nsh
!include LogicLib.nsh
!include MUI2.nsh
!include path.nsh

Name Covey
OutFile "${INSTALLER}"
InstallDir "$LOCALAPPDATA\Programs\Covey"
RequestExecutionLevel user
ManifestDPIAware true
AllowSkipFiles off

!define UNINSTALL_KEY "Software\Microsoft\Windows\CurrentVersion\Uninstall\Covey"
!define LINK_KEY "Software\Classes\covey"
!define RUN_KEY "Software\Microsoft\Windows\CurrentVersion\Run"
; Values under RUN_KEY: that of "Start at login" in the app, and that of `covey autostart install`.
!define APP_VALUE org.covey.desktop
!define SERVICE_VALUE covey
; Windows shows notifications only for an app id that it knows.
!define NOTIFICATION_KEY "Software\Classes\AppUserModelId\${APP_VALUE}"
!define COVEY '"$INSTDIR\covey.exe" --profile=default'
!define APP '"$INSTDIR\covey-desktop.exe"'
!define STAGED "$INSTDIR\covey-staged"
!define REPLACED "$INSTDIR\covey-replaced"
!define FIREWALL '"$SYSDIR\netsh.exe" advfirewall firewall'
!define EXIT_NO_NODE 3

; 1 if this run has stopped a node.
Var HasStoppedNode

InstallDirRegKey HKCU "${UNINSTALL_KEY}" InstallLocation

!define MUI_ICON ..\..\icons\icon.ico
!define MUI_UNICON ..\..\icons\icon.ico
!define MUI_COMPONENTSPAGE_NODESC
!insertmacro MUI_PAGE_COMPONENTS
!insertmacro MUI_PAGE_INSTFILES
!define MUI_UNCONFIRMPAGE_TEXT_TOP "Covey will be removed. Its data stays in $LOCALAPPDATA\Covey."
!insertmacro MUI_UNPAGE_CONFIRM
!insertmacro MUI_UNPAGE_INSTFILES
!insertmacro MUI_LANGUAGE English

; Runs a command without a window; sets $0 to its exit code, and $1 to its output.
!macro Run command
  nsExec::ExecToStack `${command}`
  Pop $0
  Pop $1
!macroend

; Waits up to ten seconds for the app, which ends after its node. Until then, its file cannot be
; opened for writing, and another start of the app exits as a second instance.
!macro AwaitEndOfApp
  ${If} ${FileExists} "$INSTDIR\covey-desktop.exe"
    ${For} $1 1 100
      ClearErrors
      FileOpen $0 "$INSTDIR\covey-desktop.exe" a
      ${IfNot} ${Errors}
        FileClose $0
        ${Break}
      ${EndIf}
      Sleep 100
    ${Next}
  ${EndIf}
!macroend

; Stops the node, which hands its agents over. A node refuses if it would strand data.
!macro StopNode
  ${If} ${FileExists} "$INSTDIR\covey.exe"
    !insertmacro Run `${COVEY} node stop`
    ${If} $0 == 0
      StrCpy $HasStoppedNode 1
      !insertmacro AwaitEndOfApp
    ${ElseIf} $0 != ${EXIT_NO_NODE}
      MessageBox MB_ICONSTOP 'Nothing was changed, because "covey node stop" failed:$\n$\n$1' /SD IDOK
      Abort
    ${EndIf}
  ${EndIf}
!macroend

; Windows can rename a program that runs, such as `covey mcp` in an assistant, but not delete it.
; Sets $0 to the path of the renamed file.
!macro RemoveFile name
  CreateDirectory "${REPLACED}"
  GetTempFileName $0 "${REPLACED}"
  Delete $0
  Rename "$INSTDIR\${name}" $0
!macroend

; Removes all entries that the optional sections add, except for the rule of the firewall.
!macro RemoveEntries
  DeleteRegValue HKCU "${RUN_KEY}" ${APP_VALUE}
  DeleteRegValue HKCU "${RUN_KEY}" ${SERVICE_VALUE}
  DeleteRegKey HKCU "${LINK_KEY}"
  DeleteRegKey HKCU "${NOTIFICATION_KEY}"
  Delete "$SMPROGRAMS\Covey.lnk"
!macroend

; Replaces a file with the staged one, or removes it if none is staged. A failure keeps the file.
!macro Replace name
  !insertmacro RemoveFile ${name}
  ${If} ${FileExists} "${STAGED}\${name}"
    ClearErrors
    Rename "${STAGED}\${name}" "$INSTDIR\${name}"
    ${If} ${Errors}
      Rename $0 "$INSTDIR\${name}"
      MessageBox MB_ICONSTOP "$INSTDIR\${name} cannot be replaced. Run the installer again." /SD IDOK
      Abort
    ${EndIf}
  ${EndIf}
!macroend

!macro ForEachFile action
  !insertmacro ${action} covey.exe
  !insertmacro ${action} covey-desktop.exe
  !insertmacro ${action} WebView2Loader.dll
  !insertmacro ${action} LICENSE-APACHE
  !insertmacro ${action} LICENSE-MIT
  !insertmacro ${action} THIRD-PARTY-NOTICES.txt
  !insertmacro ${action} uninstall-covey.exe
!macroend

; Runs `netsh` as an administrator for both programs, with one prompt. Sets $0 to 0 if a rule exists.
!macro ChangeFirewall verb options
  StrCpy $0 `${FIREWALL} ${verb} rule name=Covey dir=in ${options}`
  ExecShellWait runas "$SYSDIR\cmd.exe" `/d /s /c "$0 program="$INSTDIR\covey.exe" & $0 program=${APP}"` SW_HIDE
  !insertmacro Run `${FIREWALL} show rule name=Covey`
!macroend

; The first two sections only stage files, so that a full disk leaves the present version running.
Section "Command line"
  SectionIn RO
  RMDir /r "${STAGED}"
  SetOutPath "${STAGED}"
  File "${PROGRAMS}/covey.exe" "${PROGRAMS}/THIRD-PARTY-NOTICES.txt"
  File ..\..\LICENSE-APACHE ..\..\LICENSE-MIT
  ClearErrors
  WriteUninstaller "${STAGED}\uninstall-covey.exe"
  ${If} ${Errors}
    Abort
  ${EndIf}
SectionEnd

Section "Window and tray icon" WINDOW_SECTION
  File "${PROGRAMS}/covey-desktop.exe" "${PROGRAMS}/WebView2Loader.dll"
SectionEnd

Section -Replace
  SetOutPath $INSTDIR
  !insertmacro StopNode
  !insertmacro ForEachFile Replace
  RMDir "${STAGED}"
  RMDir /r "${REPLACED}"
  !insertmacro RemoveEntries
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayName Covey
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayVersion "${VERSION}"
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayIcon "$INSTDIR\uninstall-covey.exe"
  WriteRegStr HKCU "${UNINSTALL_KEY}" Publisher "The Covey authors"
  WriteRegStr HKCU "${UNINSTALL_KEY}" InstallLocation $INSTDIR
  WriteRegStr HKCU "${UNINSTALL_KEY}" UninstallString '"$INSTDIR\uninstall-covey.exe"'
  !insertmacro EditPath add $INSTDIR
  ${If} ${SectionIsSelected} ${WINDOW_SECTION}
    CreateShortcut "$SMPROGRAMS\Covey.lnk" "$INSTDIR\covey-desktop.exe"
    WriteRegStr HKCU "${LINK_KEY}" "URL Protocol" ""
    WriteRegStr HKCU "${LINK_KEY}\shell\open\command" "" '${APP} "%1"'
    WriteRegStr HKCU "${NOTIFICATION_KEY}" DisplayName Covey
  ${EndIf}
SectionEnd

Section "Allow in the firewall, in private networks" FIREWALL_SECTION
  !insertmacro ChangeFirewall add "action=allow profile=private"
  ${If} $0 == 0
    WriteRegDWORD HKCU "${UNINSTALL_KEY}" HasFirewallRule 1
  ${Else}
    MessageBox MB_ICONEXCLAMATION "The firewall has no rule for Covey, so other computers may not \
      reach this one. Run the installer again to add it." /SD IDOK
  ${EndIf}
SectionEnd

Section "Start now and at login" LOGIN_SECTION
  ${If} ${SectionIsSelected} ${WINDOW_SECTION}
    WriteRegStr HKCU "${RUN_KEY}" ${APP_VALUE} '${APP} --hidden'
    Exec '${APP}'
  ${Else}
    Call InstallService
  ${EndIf}
SectionEnd

Section -Restart
  ${IfNot} ${SectionIsSelected} ${LOGIN_SECTION}
    Call RestartNode
  ${EndIf}
SectionEnd

Function InstallService
  !insertmacro Run `${COVEY} autostart install`
  ${If} $0 != 0
    MessageBox MB_ICONSTOP "Covey is installed, but did not start:$\n$\n$1" /SD IDOK
    SetErrorLevel 2
  ${EndIf}
FunctionEnd

; Starts the node if this run has stopped it, and leaves the start at login as it is.
Function RestartNode
  ${If} $HasStoppedNode != 1
    Return
  ${EndIf}
  ReadRegStr $0 HKCU "${RUN_KEY}" ${SERVICE_VALUE}
  ${If} $0 != ""
    Call InstallService
  ${ElseIf} ${FileExists} "$INSTDIR\covey-desktop.exe"
    Exec '${APP} --hidden'
  ${Else}
    ; Only an installed service starts without a console window.
    Call InstallService
    DeleteRegValue HKCU "${RUN_KEY}" ${SERVICE_VALUE}
  ${EndIf}
FunctionEnd

Function .onInstFailed
  ; Windows cannot delete the working folder of a process.
  SetOutPath $INSTDIR
  RMDir /r "${STAGED}"
  Call RestartNode
FunctionEnd

; Selects the sections: an upgrade keeps the present choices, and /HEADLESS omits the window.
Function .onInit
  ${If} ${FileExists} "$INSTDIR\covey.exe"
    ReadRegStr $0 HKCU "${RUN_KEY}" ${APP_VALUE}
    ReadRegStr $1 HKCU "${RUN_KEY}" ${SERVICE_VALUE}
    ${If} "$0$1" == ""
      !insertmacro UnselectSection ${LOGIN_SECTION}
    ${EndIf}
    ${If} $1 != ""
    ${OrIfNot} ${FileExists} "$INSTDIR\covey-desktop.exe"
      !insertmacro UnselectSection ${WINDOW_SECTION}
    ${EndIf}
    !insertmacro UnselectSection ${FIREWALL_SECTION}
  ${EndIf}
  ${GetParameters} $0
  ClearErrors
  ${GetOptions} $0 /HEADLESS $1
  ${IfNot} ${Errors}
    !insertmacro UnselectSection ${WINDOW_SECTION}
  ${EndIf}
FunctionEnd

Section Uninstall
  !insertmacro StopNode
  ReadRegDWORD $0 HKCU "${UNINSTALL_KEY}" HasFirewallRule
  ${If} $0 == 1
    !insertmacro ChangeFirewall delete ""
  ${EndIf}
  !insertmacro EditPath remove $INSTDIR
  !insertmacro RemoveEntries
  !insertmacro ForEachFile RemoveFile
  RMDir /r "${STAGED}"
  RMDir /r "${REPLACED}"
  RMDir $INSTDIR
  DeleteRegKey HKCU "${UNINSTALL_KEY}"
SectionEnd
