// Stand-in for a program that Wine cannot run: appends its command line to C:\calls.txt.

#include <stdio.h>
#include <windows.h>

int main(void) {
    FILE *calls = fopen("C:\\calls.txt", "ab");
    return !calls || fprintf(calls, "%s\n", GetCommandLineA()) < 0;
}
