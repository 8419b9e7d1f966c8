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
; Values under RUN_KEY: that of "Start at login" in the app, and that of `covey service install`.
!define APP_VALUE org.covey.desktop
!define SERVICE_VALUE covey
!define COVEY '"$INSTDIR\covey.exe" --profile=default'
!define APP '"$INSTDIR\covey-desktop.exe"'
!define REPLACED "$INSTDIR\covey-replaced"
!define FIREWALL '"$SYSDIR\netsh.exe" advfirewall firewall'
!define EXIT_NO_NODE 3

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

; Stops the node, which hands its agents over. A node refuses if it would strand data.
!macro StopNode
  ${If} ${FileExists} "$INSTDIR\covey.exe"
    !insertmacro Run `${COVEY} node stop`
    ${If} $0 != 0
    ${AndIf} $0 != ${EXIT_NO_NODE}
      MessageBox MB_ICONSTOP 'Nothing was changed, because "covey node stop" failed:$\n$\n$1' /SD IDOK
      Abort
    ${EndIf}
  ${EndIf}
!macroend

; Windows can rename a program that runs, such as `covey mcp` in an assistant, but not delete it.
!macro RemoveProgram name
  CreateDirectory "${REPLACED}"
  GetTempFileName $0 "${REPLACED}"
  Delete $0
  Rename "$INSTDIR\${name}" $0
!macroend

; Removes all that the optional sections add, except for the rule of the firewall, and all programs.
!macro RemoveComponents
  DeleteRegValue HKCU "${RUN_KEY}" ${APP_VALUE}
  DeleteRegValue HKCU "${RUN_KEY}" ${SERVICE_VALUE}
  DeleteRegKey HKCU "${LINK_KEY}"
  Delete "$SMPROGRAMS\Covey.lnk"
  !insertmacro RemoveProgram covey.exe
  !insertmacro RemoveProgram covey-desktop.exe
  !insertmacro RemoveProgram WebView2Loader.dll
  RMDir /r "${REPLACED}"
!macroend

; Runs `netsh` as an administrator for both programs, with one prompt. Sets $0 to 0 if a rule exists.
!macro ChangeFirewall verb options
  StrCpy $0 `${FIREWALL} ${verb} rule name=Covey dir=in ${options}`
  ExecShellWait runas "$SYSDIR\cmd.exe" `/d /s /c "$0 program="$INSTDIR\covey.exe" & $0 program=${APP}"` SW_HIDE
  !insertmacro Run `${FIREWALL} show rule name=Covey`
!macroend

Section "Command line"
  SectionIn RO
  !insertmacro StopNode
  !insertmacro RemoveComponents
  SetOutPath $INSTDIR
  File "${PROGRAMS}/covey.exe" ..\..\LICENSE-APACHE ..\..\LICENSE-MIT
  WriteUninstaller "$INSTDIR\uninstall-covey.exe"
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayName Covey
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayVersion "${VERSION}"
  WriteRegStr HKCU "${UNINSTALL_KEY}" DisplayIcon "$INSTDIR\uninstall-covey.exe"
  WriteRegStr HKCU "${UNINSTALL_KEY}" Publisher "The Covey authors"
  WriteRegStr HKCU "${UNINSTALL_KEY}" InstallLocation $INSTDIR
  WriteRegStr HKCU "${UNINSTALL_KEY}" UninstallString '"$INSTDIR\uninstall-covey.exe"'
  !insertmacro EditPath add $INSTDIR
SectionEnd

Section "Window and tray icon" WINDOW_SECTION
  File "${PROGRAMS}/covey-desktop.exe" "${PROGRAMS}/WebView2Loader.dll"
  CreateShortcut "$SMPROGRAMS\Covey.lnk" "$INSTDIR\covey-desktop.exe"
  WriteRegStr HKCU "${LINK_KEY}" "URL Protocol" ""
  WriteRegStr HKCU "${LINK_KEY}\shell\open\command" "" '${APP} "%1"'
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
    !insertmacro Run `${COVEY} service install`
    ${If} $0 != 0
      MessageBox MB_ICONSTOP "Covey is installed, but did not start:$\n$\n$1" /SD IDOK
      SetErrorLevel 2
    ${EndIf}
  ${EndIf}
SectionEnd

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
  !insertmacro RemoveComponents
  Delete "$INSTDIR\LICENSE-APACHE"
  Delete "$INSTDIR\LICENSE-MIT"
  Delete "$INSTDIR\uninstall-covey.exe"
  RMDir $INSTDIR
  DeleteRegKey HKCU "${UNINSTALL_KEY}"
SectionEnd
