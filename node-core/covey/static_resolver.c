// Restricts a static executable to the name services that are built into glibc.
//
// Otherwise glibc loads the modules that /etc/nsswitch.conf names, such as mdns4_minimal or
// myhostname. They belong to the glibc of that computer, and can crash a static executable.

#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "the services files and dns are built in only since glibc 2.34"
#endif

__attribute__((constructor)) static void use_builtin_name_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
}
