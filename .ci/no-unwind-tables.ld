/* For .ci/release. The binary aborts on a panic and has no symbols for a backtrace, so it does not need 3 MB of unwind
   tables. The compiler still emits them with -Cforce-unwind-tables=no. */
SECTIONS { /DISCARD/ : { *(.eh_frame) } } INSERT AFTER .text;
