/* The container that holds a pod's namespaces: reap children, leave on a signal. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static void leave(int number) { (void)number; _exit(0); }
static void reap(int number) { (void)number; while (waitpid(-1, NULL, WNOHANG) > 0); }

int main(int count, char **arguments) {
  /* The health check of `kubeadm upgrade` is a Job that runs `pause -v`. */
  if (count > 1 && !strcmp(arguments[1], "-v")) return 0;
  signal(SIGINT, leave);
  signal(SIGTERM, leave);
  signal(SIGCHLD, reap);
  for (;;) pause();
}
