#include <fcntl.h>
#include <unistd.h>

// Fills the places of standard input, output and error that a shell closed, as in
// `cairn serve 2>&-`: the next file to be opened would come into one, and all that is logged would
// go into that file, which may be the node's own.
//
// Before `main`: by then Swift's threads have opened files of theirs.
__attribute__((constructor)) static void fill_standard(void) {
    for (int place = STDIN_FILENO; place <= STDERR_FILENO; place++) {
        // It gets the lowest number that is free: this one.
        if (fcntl(place, F_GETFD) < 0) open("/dev/null", O_RDWR);
    }
}
