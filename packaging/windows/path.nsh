; Edits the user's PATH in a buffer: a string of NSIS would cut it off after 1,024 characters.

!include LogicLib.nsh
!include WinMessages.nsh

; A variable has at most 32,767 characters; the buffer also has room for one more folder.
!define MAX_PATH_BYTES 65536
!define PATH_BUFFER_BYTES 70000
; HKEY_CURRENT_USER, the key and the name of the value.
!define PATH_VALUE 'p -2147483647, w "Environment", w "Path"'
; RRF_NOEXPAND | RRF_RT_REG_EXPAND_SZ | RRF_RT_REG_SZ
!define UNEXPANDED_TEXT 0x10000006
!define EXPANDABLE_TYPE 2
!define VALUE_NOT_FOUND 2

; `change` is `add` or `remove`. Overwrites $0 to $5.
!macro EditPath change folder
  ; The buffer $1 holds ";PATH;", so that each entry stands between semicolons. $2 points to PATH.
  System::Alloc ${PATH_BUFFER_BYTES}
  Pop $1
  IntPtrOp $2 $1 + 2
  System::Call 'kernel32::lstrcpyW(p r1, w ";")'
  System::Call 'advapi32::RegGetValueW(${PATH_VALUE}, i ${UNEXPANDED_TEXT}, p 0, p r2, *i ${MAX_PATH_BYTES}) i .r0'
  ${If} $0 == 0
  ${OrIf} $0 == ${VALUE_NOT_FOUND}
    System::Call 'kernel32::lstrlenW(p r2) i .r5'
    ${If} $5 > 0
      System::Call 'kernel32::lstrcatW(p r1, w ";")'
    ${EndIf}
    StrCpy $3 ";${folder};"
    System::Call 'shlwapi::StrStrIW(p r1, w r3) p .r4'
    StrCpy $3 "${folder};"
    !if ${change} == add
      ${If} $4 == 0
        System::Call 'kernel32::lstrcatW(p r1, w r3)'
      ${EndIf}
    !else
      ${If} $4 != 0
        StrLen $5 $3
        IntOp $5 $5 * 2
        IntPtrOp $3 $4 + $5
        System::Call 'kernel32::lstrlenW(p r3) i .r5'
        IntOp $5 $5 * 2
        IntOp $5 $5 + 2
        System::Call 'kernel32::RtlMoveMemory(p r4, p r3, p r5)'
      ${EndIf}
    !endif
    ; The terminator replaces the last semicolon.
    System::Call 'kernel32::lstrlenW(p r2) i .r5'
    IntOp $5 $5 * 2
    IntPtrOp $4 $1 + $5
    System::Call '*$4(&i2 0)'
    ${If} $5 == 0
      DeleteRegValue HKCU Environment Path
      StrCpy $0 0
    ${Else}
      System::Call 'advapi32::RegSetKeyValueW(${PATH_VALUE}, i ${EXPANDABLE_TYPE}, p r2, i r5) i .r0'
    ${EndIf}
    SendMessage ${HWND_BROADCAST} ${WM_SETTINGCHANGE} 0 "STR:Environment" /TIMEOUT=1000
  ${EndIf}
  System::Free $1
  ${If} $0 != 0
    MessageBox MB_ICONEXCLAMATION "PATH is unchanged (error $0): ${change} ${folder} yourself." /SD IDOK
  ${EndIf}
!macroend
